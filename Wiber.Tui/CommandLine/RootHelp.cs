using System.CommandLine;

namespace Wiber.Tui.CommandLine;

/// <summary>Writes <c>wiber --help</c>, with the commands in sections. System.CommandLine has only one flat list.</summary>
internal static class RootHelp
{
    private const int Columns = 80;
    private const int CommandColumns = 15;
    private const int OptionColumns = 22;

    public static void Write(RootCommand root, TextWriter output)
    {
        output.WriteLine($"{root.Description}\n\nUsage:\n  wiber COMMAND [options]\n  wiber COMMAND --help");
        foreach (IGrouping<string?, Verb> section in root.Subcommands.OfType<Verb>().GroupBy(verb => verb.Section))
        {
            output.WriteLine($"\n{section.Key}:");
            foreach (Verb verb in section)
            {
                WriteRow(output, verb.Name, CommandColumns, verb.Description!);
            }
        }

        output.WriteLine("\nOptions:");
        foreach (Option option in root.Options.Where(each => !each.Hidden))
        {
            string names = string.Join(", ", option.Aliases.Where(alias => alias[0] == '-').Append(option.Name));
            string text = option is { HelpName: not null, HasDefaultValue: true }
                ? $"{option.Description} Default: {option.GetDefaultValue()}."
                : option.Description!;
            WriteRow(output, option.HelpName is { } value ? $"{names} <{value}>" : names, OptionColumns, text);
        }

        output.WriteLine();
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
