using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client.Diagnostics;

namespace Wiber.PowerShell.Handlers;

/// <summary>A change of a problem, as the script block of Register-WiberHandler -Problem receives it.</summary>
public sealed class WiberAlert
{
    private readonly Alert _alert;
    private readonly CancellationToken _attempt;

    internal WiberAlert(Alert alert, CancellationToken attempt) => (_alert, _attempt) = (alert, attempt);

    /// <summary>One line with the change, the cluster, the problem and its remedy.</summary>
    public string Text => _alert.Text;

    /// <summary>New, Worse or Ended; Test for -TestAlert.</summary>
    public string Change => _alert.Change.ToString();

    /// <summary>Identifies the problem within its cluster, from its first alert to its end.</summary>
    public string Key => _alert.Finding.Key;

    /// <summary>The name of the cluster.</summary>
    public string Cluster => _alert.Cluster;

    /// <summary>When the handler noticed the change. A repeated delivery has the same time.</summary>
    public DateTimeOffset Time => _alert.Time.ToLocalTime();

    /// <summary>Warning or Error; Ok for -TestAlert.</summary>
    public FindingSeverity Severity => _alert.Finding.Severity;

    /// <summary>The name of the check, as in Test-WiberCluster.</summary>
    public string Check => _alert.Finding.Check;

    /// <summary>The queue, node or other subject.</summary>
    public string Target => _alert.Finding.Target;

    /// <summary>The problem, with the causes of its jobs. For an end, it is the last one that the handler saw.</summary>
    public string Message => _alert.Finding.Message;

    /// <summary>The remedy, or null.</summary>
    public string? RecommendedAction => _alert.Finding.Action;

    /// <summary>How long the rate limits of the webhooks require to wait after this attempt.</summary>
    internal TimeSpan Pause { get; private set; }

    /// <summary>The last failure of <see cref="Post"/>, of which PowerShell would keep only the text.</summary>
    internal DeliveryException? Failure { get; private set; }

    /// <summary>Posts the alert to a webhook, as wiber doctor --webhook does, and throws if the webhook does not accept it.</summary>
    /// <param name="webhook">The URL.</param>
    /// <param name="format">json, teams, google-chat or discord. Default: recognized by the URL, otherwise json.</param>
    public void Post(string webhook, string? format = null)
    {
        Uri url = WebhookReceiver.ParseUrl(webhook)
            ?? throw new ArgumentException("The webhook must be a URL that starts with https:// or http://.", nameof(webhook));
        string? known = string.IsNullOrEmpty(format) ? null
            : Array.Find(WebhookBody.Formats, each => each.Equals(format, StringComparison.OrdinalIgnoreCase))
                ?? throw new ArgumentException($"The format must be one of {string.Join(", ", WebhookBody.Formats)}.", nameof(format));
        var receiver = new WebhookReceiver(url, known);
        Pause += receiver.Interval;
        try
        {
            receiver.SendAsync(_alert, _attempt).GetAwaiter().GetResult();
        }
        catch (DeliveryException error)
        {
            Failure = error;
            throw;
        }
    }

    /// <summary>Returns the text.</summary>
    public override string ToString() => Text;
}
