using System.Management.Automation.Host;

namespace Wiber.PowerShell.Handlers;

/// <summary>The <c>$Host.UI.RawUI</c> of a handler. Scripts can change its settings, which have no effect.</summary>
internal sealed class HandlerConsole : PSHostRawUserInterface
{
    private static readonly Size DefaultSize = new(120, 50);

    public override ConsoleColor BackgroundColor { get; set; }

    public override ConsoleColor ForegroundColor { get; set; } = ConsoleColor.Gray;

    /// <summary>The formatter reads the width, so one job must not change it for the next.</summary>
    public override Size BufferSize
    {
        get => DefaultSize;
        set { }
    }

    public override Coordinates CursorPosition { get; set; }

    public override int CursorSize { get; set; }

    public override Coordinates WindowPosition { get; set; }

    public override Size WindowSize { get; set; } = DefaultSize;

    public override string WindowTitle { get; set; } = "";

    public override Size MaxPhysicalWindowSize => DefaultSize;

    public override Size MaxWindowSize => DefaultSize;

    public override bool KeyAvailable => false;

    public override KeyInfo ReadKey(ReadKeyOptions options) => throw HandlerHost.CannotPrompt();

    public override BufferCell[,] GetBufferContents(Rectangle rectangle) => new BufferCell[0, 0];

    public override void FlushInputBuffer()
    {
    }

    public override void ScrollBufferContents(Rectangle source, Coordinates destination, Rectangle clip, BufferCell fill)
    {
    }

    public override void SetBufferContents(Coordinates origin, BufferCell[,] contents)
    {
    }

    public override void SetBufferContents(Rectangle rectangle, BufferCell fill)
    {
    }
}
