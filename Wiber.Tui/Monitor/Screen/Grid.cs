using Terminal.Gui.Input;
using Terminal.Gui.ViewBase;
using Terminal.Gui.Views;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>A column of a table.</summary>
/// <param name="Title">Its heading.</param>
/// <param name="IsRight">Numbers stand at the right.</param>
/// <param name="Rank">Where the width does not do, those of the highest rank are left out first.</param>
/// <param name="Least">How much the last one needs of 80 columns; it is truncated and not left out.</param>
/// <param name="IsName">A name that is too wide keeps the part in which it differs from the others.</param>
internal readonly record struct GridColumn(string Title, bool IsRight = false, int Rank = 0, int Least = 0, bool IsName = false);

/// <summary>Rows of cells, made when they are shown.</summary>
internal sealed record GridRows(GridColumn[] Columns, int Count, Func<int, Cell[]> Row);

/// <summary>A table that shows the columns that have room.</summary>
internal sealed class Grid : TableView
{
    private readonly Look _look;
    private readonly bool _isRow;
    private readonly Source _source = new();
    private GridLayout _layout = new([], [], 0);
    private (int Top, int Chosen, int Width, Cell[] Cells) _drawn;

    public Grid(Look look, bool isRow)
    {
        (_look, _isRow) = (look, isRow);
        CanFocus = false;
        CollectionNavigator = null;
        FullRowSelect = true;
        MultiSelect = false;
        MaxCellWidth = 4_096;
        Style.ShowHorizontalHeaderOverline = Style.ShowHorizontalHeaderUnderline = false;
        Style.ShowVerticalCellLines = Style.ShowVerticalHeaderLines = false;
        Style.AlwaysShowHeaders = true;
        Style.RowColorGetter = _ => _look.Cell(Tone.Plain, _isRow);
        Style.ColumnStyles = [];
    }

    /// <summary>A row was clicked, once or twice.</summary>
    public event Action<int, bool>? Chosen;

    /// <summary>The wheel was turned; up is negative.</summary>
    public event Action<int>? Wheeled;

    /// <summary>Shows rows, with one of them chosen and in sight.</summary>
    public void Show(GridRows rows, int chosen)
    {
        int height = Math.Max(1, Viewport.Height - 1);
        int top = Math.Clamp(chosen - (height / 2), 0, Math.Max(0, rows.Count - height));
        Cell[][] cells = [.. Enumerable.Range(top, Math.Clamp(rows.Count - top, 0, height)).Select(rows.Row)];
        _layout = new GridLayout(rows.Columns, [.. cells.Select(row => row.Select(cell => _look.Adapt(cell.Text)).ToArray())], Viewport.Width);
        int[] shown = _layout.Shown;
        Cell[] drawn = [.. cells.SelectMany(row => shown.Select(column => row[column]))];
        bool isSame = (top, chosen, Viewport.Width) == (_drawn.Top, _drawn.Chosen, _drawn.Width) && drawn.SequenceEqual(_drawn.Cells ?? []);
        _drawn = (top, chosen, Viewport.Width, drawn);
        if (isSame && ReferenceEquals(_source.All.Columns, rows.Columns) && shown.SequenceEqual(_source.Shown))
        {
            // What is further up or down may be new; it is asked for when it is shown.
            _source.Show(rows, shown);
            return;
        }

        if (_source.Rows == 0 || !shown.SequenceEqual(_source.Shown) || !ReferenceEquals(_source.All.Columns, rows.Columns))
        {
            Style.ColumnStyles = shown.Select((column, i) => (i, StyleOf(rows.Columns[column], column))).ToDictionary();
        }

        Style.ExpandLastColumn = !rows.Columns[shown[^1]].IsRight;
        Style.HeaderScheme = _look.Cell(Tone.Faint, isRow: false);
        _source.Show(rows, shown);
        if (Table is null)
        {
            Table = _source;
        }

        SetSelection(0, chosen, extendExistingSelection: false);
        RowOffset = top;
        Update();
    }

    protected override void OnFrameChanged(in System.Drawing.Rectangle frame)
    {
        base.OnFrameChanged(frame);
        if (_source.Rows > 0)
        {
            Show(_source.All, _drawn.Chosen);
        }
    }

    protected override bool OnMouseEvent(Mouse mouse)
    {
        if (Panel.Wheel(mouse) is not 0 and int rows)
        {
            Wheeled?.Invoke(rows);
        }
        else if ((mouse.IsSingleClicked || mouse.IsDoubleClicked)
            && mouse.Position is { } place && ScreenToCell(place.X, place.Y) is { } cell)
        {
            Chosen?.Invoke(cell.Y, mouse.IsDoubleClicked);
        }

        return true;
    }

    private ColumnStyle StyleOf(GridColumn column, int index) => new()
    {
        Alignment = column.IsRight ? Alignment.End : Alignment.Start,
        MaxWidth = MaxCellWidth,
        TruncationIndicator = "",
        RepresentationGetter = value => _look.Adapt(_layout.Fit(index, _look.Adapt(((Cell)value).Text))),
        ColorGetter = cell => _look.Cell(((Cell)cell.CellValue).Tone, _isRow),
    };

    private sealed class Source : ITableSource
    {
        private int _latest = -1;
        private Cell[] _row = [];

        public GridRows All { get; private set; } = new([], 0, _ => []);

        public int[] Shown { get; private set; } = [];

        public string[] ColumnNames { get; private set; } = [];

        public int Columns => Shown.Length;

        public int Rows => All.Count;

        public object this[int row, int column]
        {
            get
            {
                (_row, _latest) = row == _latest ? (_row, row) : (All.Row(row), row);
                return _row[Shown[column]];
            }
        }

        public void Show(GridRows rows, int[] shown)
        {
            (All, Shown, _latest) = (rows, shown, -1);
            ColumnNames = [.. shown.Select(column => rows.Columns[column].Title)];
        }
    }
}
