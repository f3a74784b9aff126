using System.CommandLine;

namespace Wiber.Tui.CommandLine;

/// <summary>
/// Writes <c>wiber --help</c>, with the commands in sections. System.CommandLine has only one flat list. The first screen has the
/// commands that a new user needs, and <c>--all</c> has the others and the options.
/// </summary>
internal static class RootHelp
{
    private const int Columns = 80;
    private const int CommandColumns = 15;
    private const int FirstColumns = 11;
    private const int OptionColumns = 22;

    private const string Examples = """
        Examples:
          wiber demo                            kill a leader, and lose no message
          wiber init && wiber up                start three nodes on this machine
          wiber send chat hello                 publish a message
          wiber receive chat --follow           print messages as they arrive
          wiber kill n1 && wiber monitor        crash a node, and watch the others
          wiber fault add Cut --duration 2s     disconnect your application
          wiber queue create mail               declare a queue
          wiber queue run mail -- ./send-mail   run a program for each of its jobs
          wiber queue start mail hello --wait   start a job, and print its output
        """;

    private const string Notes = """
        Exit codes: 0 success, 1 failure, 2 invalid usage or configuration, 3 no leader
        or timeout, 130 interrupted. Results are written to standard output, and
        diagnostics to standard error. NO_COLOR=1 disables colors.
        """;

    private static readonly (string Section, string[] Commands)[] First =
    [
        ("Cluster", ["demo", "init", "up", "status", "down"]),
        ("Messages", ["send", "receive", "topics", "groups"]),
        ("Faults and monitoring", ["kill", "start", "cut", "heal", "monitor", "doctor", "fault"]),
        ("Jobs", ["queue", "jobs", "schedule", "worker"]),
        ("Servers", ["setup", "install", "backup"]),
    ];

    public static void Write(RootCommand root, TextWriter output, bool listsAll)
    {
        output.WriteLine($"{root.Description}\n\nUsage: wiber COMMAND [options]");
        Verb[] verbs = [.. root.Subcommands.OfType<Verb>()];
        IEnumerable<IGrouping<string?, Verb>> sections = listsAll
            ? verbs.GroupBy(verb => verb.Section)
            : from first in First from name in first.Commands group verbs.Single(verb => verb.Name == name) by (string?)first.Section;
        foreach (IGrouping<string?, Verb> section in sections)
        {
            output.WriteLine($"\n{section.Key}:");
            foreach (Verb verb in section)
            {
                WriteRow(output, verb.Name, listsAll ? CommandColumns : FirstColumns, verb.Description!);
            }
        }

        if (listsAll)
        {
            WriteOptions(root, output);
        }

        output.WriteLine($"\n{Examples}\n");
        output.WriteLine(listsAll ? Notes : "For a command, run wiber COMMAND --help. For all of them: wiber --help --all");
    }

    private static void WriteOptions(RootCommand root, TextWriter output)
    {
        output.WriteLine("\nOptions:");
        foreach (Option option in root.Options.Where(each => !each.Hidden))
        {
            string names = string.Join(", ", option.Aliases.Where(alias => alias[0] == '-').Append(option.Name));
            string text = option is { HelpName: not null, HasDefaultValue: true }
                ? $"{option.Description} Default: {option.GetDefaultValue()}."
                : option.Description!;
            WriteRow(output, option.HelpName is { } value ? $"{names} <{value}>" : names, OptionColumns, text);
        }
    }

    private static void WriteRow(TextWriter output, string name, int indent, string description)
    {
        string line = $"  {name}".PadRight(indent);
        foreach (string word in description.Split(' '))
        {
            if (line.Length + 1 + word.Length >= Columns)
            {
                output.WriteLine(line);
                line = new string(' ', indent);
            }

            line += $" {word}";
        }

        output.WriteLine(line);
    }
}
