using System.Globalization;
using System.Text;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>A small file that a node can start without: a line with its name and version, a line of integers, and a CRC-32C.</summary>
internal sealed class NumbersFile(IDisk disk, string name)
{
    /// <summary>Returns no numbers if the file is missing or corrupt.</summary>
    public long[] Read()
    {
        try
        {
            string text = disk.Exists(name) ? Encoding.UTF8.GetString(SmallFile.Read(disk, name)) : "";
            long[] numbers = text.Split('\n') is [_, var line, _, _]
                ? [.. line.Split(' ').Select(word => long.TryParse(word, CultureInfo.InvariantCulture, out long number) ? number : 0)]
                : [];
            return text == Format(numbers) ? numbers : [];
        }
        catch (StorageException)
        {
            return [];
        }
    }

    public bool TryWrite(long[] numbers)
    {
        try
        {
            SmallFile.Create(disk, name, Encoding.UTF8.GetBytes(Format(numbers)));
            return true;
        }
        catch (StorageException)
        {
            return false;
        }
    }

    private string Format(long[] numbers)
    {
        string text = $"wiber-{name} 1\n{string.Join(' ', numbers.Select(number => number.ToString(CultureInfo.InvariantCulture)))}\n";
        return string.Create(CultureInfo.InvariantCulture, $"{text}{Crc32C.Compute(Encoding.UTF8.GetBytes(text)):x8}\n");
    }
}
