using System.Xml.Linq;
using Wiber.PowerShell;
using Wiber.PowerShell.Help;

if (args is not [var folder, var views])
{
    Console.Error.WriteLine("usage: Wiber.PowerShell.Help MODULE_FOLDER FORMAT_FILE");
    return 2;
}

IReadOnlyList<CmdletDescription> cmdlets = CmdletReader.ReadAll(typeof(ModuleCleanup).Assembly);
string[] gaps = cmdlets.SelectMany(cmdlet => cmdlet.FindGaps()).ToArray();
foreach (string gap in gaps)
{
    Console.Error.WriteLine(gap);
}

MamlWriter.Write(cmdlets).Save(Path.Combine(folder, "en-US", "Wiber.PowerShell.dll-Help.xml"));
SafeViews.Rewrite(XDocument.Load(views), typeof(ModuleCleanup).Assembly).Save(Path.Combine(folder, Path.GetFileName(views)));
return gaps.Length == 0 ? 0 : 1;
