using System.Xml.Linq;
using Wiber.PowerShell;
using Wiber.PowerShell.Help;

if (args is not [var folder, .. var assemblies])
{
    Console.Error.WriteLine("usage: Wiber.PowerShell.Help MODULE_FOLDER [ASSEMBLY...]");
    return 2;
}

foreach (string assembly in assemblies)
{
    AssemblyStripper.Copy(assembly, Path.Combine(folder, Path.GetFileName(assembly)));
}

IReadOnlyList<CmdletDescription> cmdlets = CmdletReader.ReadAll(typeof(ModuleCleanup).Assembly);
string[] gaps = cmdlets.SelectMany(cmdlet => cmdlet.FindGaps()).ToArray();
foreach (string gap in gaps)
{
    Console.Error.WriteLine(gap);
}

// Indentation would count against the size limit of the module without programs.
MamlWriter.Write(cmdlets).Save(Path.Combine(folder, "en-US", "Wiber.PowerShell.dll-Help.xml"), SaveOptions.DisableFormatting);
return gaps.Length == 0 ? 0 : 1;
