using Terminal.Gui.ViewBase;
using Terminal.Gui.Views;
using Wiber.Protocol.Messages;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>The form of a message.</summary>
internal sealed class PublishForm : Entry
{
    private const int FieldColumn = 8;
    private const int TextRows = 3;

    private readonly TextField _topic = new() { X = FieldColumn, Width = Dim.Percent(40) };
    private readonly TextField _key = new() { X = FieldColumn, Y = TextRows + 1, Width = Dim.Percent(15) };
    private readonly TextField _sender;
    private readonly TextField _headers;

    // Its successor is a package with an editor for source code; this is for a few lines.
#pragma warning disable CS0618
    private readonly TextView _payload = new()
    {
        X = FieldColumn, Y = 1, Width = Dim.Fill(), Height = TextRows, TabKeyAddsTab = false, WordWrap = true, ScrollBars = false,
    };
#pragma warning restore CS0618

    public PublishForm(PublishPage page, Action<MonitorEvent> tell)
        : base(tell)
    {
        _topic.Text = page.Topic;
        Label sender = Caption("Sender", Pos.Right(_key) + 1, TextRows + 1);
        _sender = new TextField { X = Pos.Right(sender) + 1, Y = TextRows + 1, Width = Dim.Percent(15) };
        Label headers = Caption("Headers a=1, b=2", Pos.Right(_sender) + 1, TextRows + 1);
        _headers = new TextField { X = Pos.Right(headers) + 1, Y = TextRows + 1, Width = Dim.Fill() };
        Add(
            Caption("Topic", 0, 0), _topic, Caption("Alt+Enter: new line", Pos.Right(_topic) + 1, 0),
            Caption("Text", 0, 1), _payload, Caption("Key", 0, TextRows + 1), _key, sender, _sender, headers, _headers);
    }

    public override int Rows => TextRows + 2;

    public override void Begin() => ((View)(_topic.Text.Length == 0 ? _topic : _payload)).SetFocus();

    public override void Confirm()
    {
        string topic = _topic.Text.Trim();
        Dictionary<string, string>? headers = Headers(out string? problem);
        if (problem is not null)
        {
            Tell(new MonitorEvent.Told(problem));
            _headers.SetFocus();
            return;
        }

        if (!TopicName.TryValidate(topic, out _))
        {
            // It is refused, and the form stays.
            _topic.SetFocus();
        }
        else if (_topic.HasFocus && _payload.Text.Length == 0)
        {
            // Enter behind the topic goes on to the text; an empty message is sent from there.
            _payload.SetFocus();
            return;
        }

        string payload = _payload.Text.ReplaceLineEndings("\n");
        OutgoingMessage message = OutgoingMessage.Text(payload) with
        {
            Key = Given(_key), Sender = Given(_sender), Headers = headers,
        };
        Tell(new MonitorEvent.MessageWritten(topic, payload, message));
    }

    /// <summary>Enter publishes, so that another key makes a line.</summary>
    public bool TakeLine()
    {
        if (_payload.HasFocus)
        {
            _payload.InsertText("\n");
        }

        return _payload.HasFocus;
    }

    private static string? Given(TextField field) => field.Text.Length == 0 ? null : field.Text;

    /// <summary>Headers as they are written: <c>source=web, trace=17</c>.</summary>
    private Dictionary<string, string>? Headers(out string? problem)
    {
        problem = null;
        var headers = new Dictionary<string, string>();
        foreach (string part in _headers.Text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            int equals = part.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                problem = $"invalid header \"{part}\": use name=value, separated by commas";
                return null;
            }

            headers[part[..equals].TrimEnd()] = part[(equals + 1)..].TrimStart();
        }

        return headers.Count == 0 ? null : headers;
    }
}
