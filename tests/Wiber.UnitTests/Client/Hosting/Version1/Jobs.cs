namespace Wiber.UnitTests.Client.Hosting.Version1;

internal sealed record Invoice(int Number);

internal sealed record Summary(string Month);
