using System.Diagnostics;
using Wiber.Benchmarks.Everyday;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Publishing;

namespace Wiber.Benchmarks.Links;

/// <summary>
/// The clients of the link benchmark, each with default settings. They return the timestamp at which they had finished their
/// last message.
/// </summary>
internal static class LinkClients
{
    public static Task<long> RunKcatAsync(LinkCell cell, CancellationToken cancellationToken)
    {
        string[] arguments = cell.Operation switch
        {
            // The default limit is just below the largest payload.
            LinkOperation.Send => ["-P", "-t", cell.Topic, "-X", "message.max.bytes=1100000"],
            LinkOperation.Receive => ["-C", "-t", cell.Topic, "-c", $"{cell.Count}"],
            _ => ["-c", $"{cell.Count}", "-X", "auto.offset.reset=earliest", "-G", cell.Group, cell.Topic],
        };
        return RunAsync(cell, ["kcat", "-q", "-b", cell.Link.Uri.Authority, .. arguments], LinesOf(cell), cancellationToken);
    }

    public static Task<long> RunCliAsync(LinkCell cell, CancellationToken cancellationToken)
    {
        string[] arguments = cell.Operation switch
        {
            LinkOperation.Send => ["send", cell.Topic],
            LinkOperation.Receive => ["receive", cell.Topic],
            LinkOperation.Group => ["receive", cell.Topic, "--group", cell.Group, "--max", $"{cell.Count}"],
            _ => ["receive", cell.Topic, "--queue", cell.Group, "--max", $"{cell.Count}"],
        };

        // A consumer does not commit into a pipe.
        return cell.Operation is LinkOperation.Send or LinkOperation.Receive
            ? RunAsync(cell, [.. CliLoad.Command, .. arguments], LinesOf(cell), cancellationToken)
            : RunAsync(cell, ["/bin/sh", "-c", "exec \"$@\" > /dev/null", "sh", .. CliLoad.Command, .. arguments], lines: null, cancellationToken);
    }

    public static Task<long> RunModuleAsync(LinkCell cell, CancellationToken cancellationToken)
    {
        string pipeline = cell.Operation switch
        {
            LinkOperation.Send => $"[IO.File]::ReadLines('{cell.Input}') | Send-WiberMessage {cell.Topic} -PassThru",
            LinkOperation.Receive => $"Receive-WiberMessage {cell.Topic}",
            _ => $"Receive-WiberMessage {cell.Topic} -{cell.Operation} {cell.Group} -MaxMessages {cell.Count} "
                + "| ForEach-Object { [GC]::KeepAlive($_); $_ }",
        };
        string script = $$"""
            $ErrorActionPreference = 'Stop'
            Import-Module '{{ModuleLoad.Module}}'
            $count = @({{pipeline}}).Count
            if ($count -ne {{cell.Count}}) { throw "$count messages" }
            [Console]::WriteLine()
            """;
        return RunAsync(cell, [ModuleLoad.Pwsh!, "-NoProfile", "-NonInteractive", "-Command", script], lines: 1, cancellationToken);
    }

    public static async Task<long> RunLibraryAsync(LinkCell cell, CancellationToken cancellationToken)
    {
        using var client = new WiberClient([cell.Link.Uri]);
        if (cell.Operation == LinkOperation.Send)
        {
            await PublishAsync(client, cell.Topic, cell.Input, cancellationToken);
            return Stopwatch.GetTimestamp();
        }

        var options = new GroupConsumerOptions { Topics = [cell.Topic], Queue = cell.Operation == LinkOperation.Queue };
        await using GroupConsumer? consumer = cell.Operation == LinkOperation.Receive
            ? null
            : await GroupConsumer.JoinAsync(client, cell.Group, options, cancellationToken);
        IAsyncEnumerable<Message> messages = consumer?.ReceiveAsync(cancellationToken)
            ?? client.ReceiveAsync(cell.Topic, FetchStart.Earliest, cancellationToken: cancellationToken);
        await messages.ElementAtAsync(cell.Count - 1, cancellationToken);
        return Stopwatch.GetTimestamp();
    }

    /// <summary>Publishes the lines of a file.</summary>
    public static async Task PublishAsync(WiberClient client, string topic, string input, CancellationToken cancellationToken)
    {
        await using var publisher = new TopicPublisher(client, topic);
        await Task.WhenAll(
            File.ReadLines(input).Select(line => publisher.PublishAsync(OutgoingMessage.Text(line), cancellationToken)));
    }

    private static int? LinesOf(LinkCell cell) => cell.Operation == LinkOperation.Send ? null : cell.Count;

    /// <summary>Runs a program that has finished when it has printed a number of lines, or with null when it exits.</summary>
    private static async Task<long> RunAsync(LinkCell cell, string[] command, int? lines, CancellationToken cancellationToken)
    {
        string input = cell.Operation == LinkOperation.Send ? cell.Input : "/dev/null";
        var start = new ProcessStartInfo("/bin/sh", ["-c", "exec \"$@\" < \"$0\"", input, .. command])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["WIBER_CONFIG"] = cell.Link.Uri.AbsoluteUri, ["POWERSHELL_TELEMETRY_OPTOUT"] = "1" },
        };
        using Process process = Process.Start(start)!;
        using CancellationTokenRegistration stopping = cancellationToken.Register(process.Kill);
        Task<string> errors = process.StandardError.ReadToEndAsync(cancellationToken);
        byte[] buffer = new byte[64 * 1024];
        (long printed, long lastOutput) = (0, 0);
        while (await process.StandardOutput.BaseStream.ReadAsync(buffer, cancellationToken) is > 0 and var length)
        {
            (printed, lastOutput) = (printed + buffer.AsSpan(0, length).Count((byte)'\n'), Stopwatch.GetTimestamp());
        }

        await process.WaitForExitAsync(cancellationToken);
        return process.ExitCode != 0 || printed != (lines ?? printed)
            ? throw new InvalidOperationException($"it exited with {process.ExitCode} after {printed} lines: {await errors}")
            : lines is null ? Stopwatch.GetTimestamp() : lastOutput;
    }
}
