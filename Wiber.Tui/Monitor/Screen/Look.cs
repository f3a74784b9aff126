using System.Text;
using Terminal.Gui.Configuration;
using Terminal.Gui.Drawing;
using Terminal.Gui.Drivers;
using Wiber.Protocol.Text;
using Wiber.Tui.Formatting;
using Attribute = Terminal.Gui.Drawing.Attribute;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>
/// How things look: the colours of the terminal itself, or a theme of Terminal.Gui; without colours bold, faint, underlined and
/// reversed text; without Unicode ASCII.
/// </summary>
internal sealed class Look
{
    private const string Own = "the terminal's own colours";

    private static readonly Color None = Color.None;

    private readonly bool _usesColor;
    private readonly Dictionary<(Tone Tone, bool IsRow), Scheme> _cells = [];
    private Attribute[] _tones = [];
    private int _theme;

    public Look(bool usesColor, bool isAscii)
    {
        (_usesColor, IsAscii) = (usesColor, isAscii);
        GlyphSettings.Current = isAscii ? AsciiGlyphs() : GlyphSettings.Default;
        UseOwn();
    }

    public bool IsAscii { get; }

    /// <summary>From nothing to full in steps, for charts.</summary>
    public string Steps => IsAscii ? " .:-=+*%#" : " ▁▂▃▄▅▆▇█";

    public string Rule => IsAscii ? "-" : "─";

    public string Bar => IsAscii ? "|" : "│";

    public string Pointer => IsAscii ? ">" : "▶";

    /// <summary>The elapsed and the remaining part of a timer.</summary>
    public (char Full, char Empty) Gauge => IsAscii ? ('#', '.') : ('█', '░');

    public string PlusMinus => IsAscii ? "+-" : "±";

    public Attribute Of(Tone tone, bool isReversed = false)
    {
        Attribute attribute = _tones[(int)tone];
        return isReversed ? attribute with { Style = attribute.Style | TextStyle.Reverse } : attribute;
    }

    /// <summary>The scheme for a cell of a table.</summary>
    /// <param name="tone">What it says.</param>
    /// <param name="isRow">Whether the row that is chosen is reversed as a whole, or only bold.</param>
    public Scheme Cell(Tone tone, bool isRow)
    {
        if (!_cells.TryGetValue((tone, isRow), out Scheme? scheme))
        {
            Attribute chosen = isRow
                ? Of(Tone.Plain, isReversed: true)
                : Of(tone) with { Style = Of(tone).Style | TextStyle.Bold };
            scheme = new Scheme(Of(tone)) { Active = chosen, Focus = chosen, Disabled = Of(tone) };
            _cells.Add((tone, isRow), scheme);
        }

        return scheme;
    }

    /// <summary>The text as the terminal can show it safely. Every panel and table draws through this method.</summary>
    public string Adapt(string text)
    {
        text = TerminalText.Escape(text);
        return !IsAscii || Ascii.IsValid(text) ? text : string.Concat(text.EnumerateRunes().Select(rune =>
            rune.IsAscii ? rune.ToString() : rune.Value == '…' ? "~"
            : HistoryText.Levels.IndexOf(rune.ToString(), StringComparison.Ordinal) is >= 0 and var level ? Steps[Math.Max(2, level + 1)].ToString()
            : "?"));
    }

    /// <summary>Takes the next theme; answers its name.</summary>
    public string ChangeTheme()
    {
        if (!_usesColor)
        {
            return "no colours: NO_COLOR is set";
        }

        IThemeManager themes = TuiConfigurationBuilder.Shared.ThemeManager;
        string[] names = [Own, .. themes.ThemeNames.Where(name => name != "Default").Order(StringComparer.Ordinal)];
        _theme = (_theme + 1) % names.Length;
        if (_theme == 0)
        {
            UseOwn();
        }
        else
        {
            Driver.Force16Colors = TerminalEnvironmentDetector.DetectColorCapabilities().Capability < ColorCapabilityLevel.Colors256;
            themes.SwitchTheme(names[_theme]);
            GlyphSettings.Current = IsAscii ? AsciiGlyphs() : GlyphSettings.Current;
            Take(SchemeManager.GetScheme(Schemes.Base).Normal);
        }

        return names[_theme];
    }

    /// <summary>Six of the terminal's sixteen colours on its own background, as it was set up by its user.</summary>
    private void UseOwn()
    {
        Driver.Force16Colors = true;
        var normal = new Attribute(None, None);
        Attribute reversed = normal with { Style = TextStyle.Reverse };
        Attribute bold = normal with { Style = TextStyle.Bold };
        Attribute field = _usesColor
            ? new Attribute(new Color(ColorName16.White), new Color(ColorName16.DarkGray))
            : normal with { Style = TextStyle.Underline };
        var scheme = new Scheme(normal)
        {
            HotNormal = bold,
            Focus = reversed,
            HotFocus = reversed,
            Active = reversed,
            HotActive = reversed,
            Highlight = bold,
            Editable = field,
            ReadOnly = normal,
            Disabled = normal with { Style = TextStyle.Faint },
            Code = normal,
        };
        foreach (Schemes each in Enum.GetValues<Schemes>())
        {
            SchemeManager.GetSchemesForCurrentTheme()[each.ToString()] = scheme;
        }

        Take(normal);
    }

    private void Take(Attribute normal)
    {
        bool isLight = normal.Background != None && !normal.Background.IsDarkColor();
        Attribute In(ColorName16 color, ColorName16 bright) => !_usesColor
            ? normal
            : normal with { Foreground = new Color(normal.Background == None || isLight ? color : bright) };
        _cells.Clear();
        _tones = [.. Enum.GetValues<Tone>().Select(tone => tone switch
        {
            Tone.Strong => normal with { Style = TextStyle.Bold },
            Tone.Faint => normal with { Style = TextStyle.Faint },
            Tone.Good => In(ColorName16.Green, ColorName16.BrightGreen),
            Tone.Warning => In(ColorName16.Yellow, ColorName16.BrightYellow),
            Tone.Bad => In(ColorName16.Red, ColorName16.BrightRed),
            Tone.Accent => In(ColorName16.Cyan, ColorName16.BrightCyan),
            _ => normal,
        })];
    }

    private static GlyphSettings AsciiGlyphs()
    {
        Rune Of(char character) => new(character);
        return new GlyphSettings
        {
            HLine = Of('-'),
            VLine = Of('|'),
            ULCorner = Of('+'),
            URCorner = Of('+'),
            LLCorner = Of('+'),
            LRCorner = Of('+'),
            LeftTee = Of('+'),
            RightTee = Of('+'),
            TopTee = Of('+'),
            BottomTee = Of('+'),
            Cross = Of('+'),
            RightArrow = Of('>'),
            LeftArrow = Of('<'),
            UpArrow = Of('^'),
            DownArrow = Of('v'),
            LeftBracket = Of('['),
            RightBracket = Of(']'),
            LeftDefaultIndicator = Of('>'),
            RightDefaultIndicator = Of('<'),
            HorizontalEllipsis = Of('~'),
        };
    }
}
