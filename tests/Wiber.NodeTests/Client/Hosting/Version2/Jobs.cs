using Wiber.Client.Hosting;

namespace Wiber.NodeTests.Client.Hosting.Version2;

/// <summary>Renamed, with a new property.</summary>
[FormerJobName("Wiber.NodeTests.Client.Hosting.Version1.Invoice")]
internal sealed record Bill(int Number, string? Currency = "EUR");

/// <summary>With a new property. Unlike a real deploy, this assembly has both versions, so they need to be joined.</summary>
[FormerJobName("Wiber.NodeTests.Client.Hosting.Version1.Summary")]
internal sealed record Summary(string Month, int Copies = 1);

/// <summary>A new type.</summary>
[JobName("Audit")]
internal sealed record Audit(string Month);

/// <summary>With a new property, also in its lines.</summary>
[JobName("letter")]
internal sealed record Letter(string? Note, Line[] Lines, Dictionary<string, Line> Extras, string? Sender);

internal sealed record Line(int Number, string? Note);

/// <summary>Another job than its namesake.</summary>
internal sealed record Sync(int Id);

internal sealed record Command(int Id);
