using System.Diagnostics;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Hosting;

/// <summary>
/// Provides distributed tracing from publisher to handler. Message headers carry the W3C trace context, and spans follow the
/// OpenTelemetry semantic conventions for messaging.
/// </summary>
public static class MessageTrace
{
    /// <summary>
    /// The name of the activity source. Call <c>AddSource(MessageTrace.SourceName)</c> to collect its spans with OpenTelemetry.
    /// </summary>
    public const string SourceName = "Wiber.Client.Hosting";

    private static readonly ActivitySource OwnSource = new(SourceName);

    /// <summary>An operation has one span: from this source if it has a listener, and otherwise from the client's.</summary>
    internal static ActivitySource Source => OwnSource.HasListeners() ? OwnSource : MessageSpans.Source;

    /// <summary>Typed messages carry the caller's context even without a listener.</summary>
    internal static bool IsActive => Source.HasListeners() || Activity.Current is not null;
}
