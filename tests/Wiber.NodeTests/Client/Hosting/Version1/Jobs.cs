using Wiber.Client.Hosting;

namespace Wiber.NodeTests.Client.Hosting.Version1;

internal sealed record Invoice(int Number);

internal sealed record Summary(string Month);

[JobName("letter")]
internal sealed record Letter(string? Note, Line[] Lines, Dictionary<string, Line> Extras);

internal sealed record Line(int Number);

internal sealed record Sync(int Id);

internal sealed record Command(int Id);
