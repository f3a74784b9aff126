using System.Text;
using System.Text.RegularExpressions;

namespace Wiber.Protocol.Api.Groups;

/// <summary>Chooses the characters that a shortened name keeps, the most important first. An ellipsis replaces each gap.</summary>
internal sealed partial class NameExcerpt
{
    /// <summary>The characters on each side of a difference that a reader needs to place it.</summary>
    private const int Context = 2;

    /// <summary>The length of MM-dd.</summary>
    private const int DayLength = 5;

    /// <summary>How much of a child's own name is more important than its run.</summary>
    private const int ChildCharsMin = 8;

    private readonly string _name;
    private readonly int _width;
    private bool[] _kept;

    private NameExcerpt(string name, int width) => (_name, _width, _kept) = (name, width, new bool[name.Length]);

    /// <summary>Shortens a name to a width, and keeps the characters at the indexes in which it differs from other names.</summary>
    public static string Of(string name, int width, IReadOnlyList<int> differences)
    {
        var excerpt = new NameExcerpt(name, width);
        excerpt.KeepAround(differences, Context);
        if (ScheduledName().Match(name) is { Success: true } run)
        {
            excerpt.KeepRun(run, differences);
        }
        else if (differences.Count > 0)
        {
            excerpt.TryKeep(0, differences.Min());
            excerpt.KeepAround(differences, width);
        }
        else
        {
            excerpt.TryKeep(0, width / 3);
            excerpt.KeepEnd(0);
        }

        return excerpt.Format(excerpt._kept);
    }

    /// <summary>The names of children recur in every run, so only the run's time tells them apart.</summary>
    private void KeepRun(Match run, IReadOnlyList<int> differences)
    {
        (Group time, int child) = (run.Groups["time"], run.Length);
        if (child == _name.Length && TryKeep(run.Groups["at"].Index, child))
        {
            KeepAround([0], _width);
            return;
        }

        KeepEnd(Math.Max(child, _name.Length - ChildCharsMin));
        _ = TryKeep(time.Index, time.Index + time.Length) || TryKeep(time.Index, time.Index + Math.Min(time.Length, DayLength));
        KeepEnd(child);
        KeepAround([.. differences.Where(index => index >= child)], _width, child);
        if (child == _name.Length)
        {
            KeepAround([0], _width);
        }
    }

    private void KeepEnd(int start) => KeepAround([_name.Length - 1], _name.Length - 1 - start);

    /// <summary>Widens the text around each index, until no further character fits.</summary>
    private void KeepAround(IReadOnlyList<int> indexes, int radiusMax, int start = 0)
    {
        for (int radius = 0; radius <= Math.Min(radiusMax, _width); radius++)
        {
            foreach (int index in indexes)
            {
                TryKeep(Math.Max(start, index - radius), index + 1);
                TryKeep(index, Math.Min(_name.Length, index + radius + 1));
            }
        }
    }

    /// <summary>Keeps a range if all of it fits. It does not split a surrogate pair.</summary>
    private bool TryKeep(int start, int end)
    {
        start -= start > 0 && char.IsLowSurrogate(_name[start]) ? 1 : 0;
        end += end < _name.Length && char.IsLowSurrogate(_name[end]) ? 1 : 0;
        bool[] kept = [.. _kept];
        kept.AsSpan(start..end).Fill(true);
        bool fits = Format(kept).Length <= _width;
        _kept = fits ? kept : _kept;
        return fits;
    }

    private string Format(bool[] kept)
    {
        var text = new StringBuilder();
        for (int i = 0; i < kept.Length; i++)
        {
            if (kept[i] || i == 0 || kept[i - 1])
            {
                text.Append(kept[i] ? _name[i] : JobNames.Ellipsis);
            }
        }

        return text.ToString();
    }

    /// <summary>
    /// SCHEDULE@TIME, alone or before a child's name. The time is captured as MM-ddTHH:mm. A run that was started by hand has a
    /// random ID in its place, which any part distinguishes.
    /// </summary>
    [GeneratedRegex("^[^/@]+(?<at>@)(?:[0-9]{4}-(?<time>[0-9-]{5}T[0-9:]{5})[^/]*(?=/.|$)|(?<time>[^/]{1,8})[^/]*(?=/.))")]
    private static partial Regex ScheduledName();
}
