using System.Xml.Linq;
using Wiber.PowerShell;
using Wiber.PowerShell.Help;

if (args is not [var folder, var views, var types])
{
    Console.Error.WriteLine("usage: Wiber.PowerShell.Help MODULE_FOLDER FORMAT_FILE TYPES_FILE");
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

// On Windows, a copy would keep the Mark of the Web of a downloaded source archive, and PowerShell would reject the file.
File.WriteAllBytes(Path.Combine(folder, Path.GetFileName(types)), File.ReadAllBytes(types));
return gaps.Length == 0 ? 0 : 1;
