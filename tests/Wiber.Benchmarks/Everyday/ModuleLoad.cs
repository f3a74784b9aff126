using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Wiber;

namespace Wiber.Benchmarks.Everyday;

/// <summary>Measures cmdlets, each in a new PowerShell process. The scripts time themselves and print messages per second.</summary>
/// <param name="payloadBytes">The size of a payload.</param>
/// <param name="duration">How long the loop and the handler are measured.</param>
/// <param name="storedCount">The number of messages that are stored for a reader.</param>
internal sealed class ModuleLoad(int payloadBytes, TimeSpan duration, long storedCount)
{
    private const int OutstandingMax = 4096;

    private const string DeclareReports = """
        $null = New-WiberQueue reports
        $null = Register-WiberHandler reports -Parallel 4 {
            [pscustomobject] @{ Customer = $_.Payload.Customer; Result = 'copied' }
        }
        """;

    private const string SendInLoop = """
        $payload = 'x' * $bytes
        foreach ($time in $warmUp, $seconds) {
            $sent = 0
            $clock = [Diagnostics.Stopwatch]::StartNew()
            while ($clock.Elapsed.TotalSeconds -lt $time) {
                foreach ($i in 1..20) { Send-WiberMessage $topic $payload }
                $sent += 20
            }
        }
        $sent / $clock.Elapsed.TotalSeconds
        """;

    private const string Handle = """
        foreach ($run in @{ Group = 'warm-up'; Time = $warmUp }, @{ Group = 'measured'; Time = $seconds }) {
            $first = Register-WiberHandler $topic { } -Group $run.Group
            $clock = [Diagnostics.Stopwatch]::StartNew()
            do {
                Start-Sleep -Milliseconds 100
                $last = Get-WiberHandler
            } while ($clock.Elapsed.TotalSeconds -lt $run.Time -and $last.Handled -lt $stored)
            $rate = ($last.Handled - $first.Handled) / $clock.Elapsed.TotalSeconds
            Unregister-WiberHandler $topic
            if ($last.LastError) { throw $last.LastError }
        }
        $rate
        """;

    public static string? Pwsh { get; } = Variable("WIBER_PWSH") ?? ServerProcess.Find("pwsh");

    public static string Module { get; } = Variable("WIBER_MODULE") ?? typeof(ModuleLoad).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(each => each.Key == "Module").Value!;

    public static string? Obstacle => Pwsh is null ? "pwsh is not on the PATH, and WIBER_PWSH is not set" : null;

    public static string? BaselineObstacle => File.Exists(BaselineModule) ? null : "WIBER_BASELINE_MODULE does not name a Wiber.psd1";

    private static string? BaselineModule => Variable("WIBER_BASELINE_MODULE");

    public Task<double> SendInLoopAsync(WiberCluster cluster, CancellationToken cancellationToken) =>
        RunAsync(cluster, Module, SendInLoop, stored: 0, cancellationToken);

    public Task<double> HandleAsync(WiberCluster cluster, CancellationToken cancellationToken) =>
        RunAsync(cluster, Module, Handle, storedCount, cancellationToken);

    public Task<double> HandleWithBaselineAsync(WiberCluster cluster, CancellationToken cancellationToken) =>
        RunAsync(cluster, Path.GetFullPath(BaselineModule!), Handle, storedCount, cancellationToken);

    /// <summary>Times one pipeline, without a warm-up. Its scripts can use $rows of four properties, $lines, $topic and $file.</summary>
    public Task<double> TimePipelineAsync(WiberCluster cluster, long count, string setUp, string pipeline, CancellationToken cancellationToken)
    {
        string script = $$"""
            $file = Join-Path (Split-Path $env:WIBER_CONFIG) rows.csv
            $lines = foreach ($i in 1..{{count}}) { "line number $i" }
            {{CreateRows(count)}}
            {{setUp}}
            $clock = [Diagnostics.Stopwatch]::StartNew()
            {{pipeline}} | Out-Null
            {{count}} / $clock.Elapsed.TotalSeconds
            """;
        return RunAsync(cluster, Module, script, stored: 0, cancellationToken);
    }

    /// <summary>Times a script that sends the same rows to the Kafka port. It waits for acknowledgements only at the end.</summary>
    public Task<double> TimeKafkaScriptAsync(WiberCluster cluster, long count, CancellationToken cancellationToken)
    {
        string servers = string.Join(',', cluster.Config.Nodes.Select(node => node.KafkaAddress));
        string native = $"{AppContext.BaseDirectory}runtimes/{RuntimeInformation.RuntimeIdentifier}/native/*.so";
        string script = $$"""
            $folder = Split-Path $env:WIBER_CONFIG
            Copy-Item '{{AppContext.BaseDirectory}}Confluent.Kafka.dll', '{{native}}' $folder
            Add-Type -Path $folder/Confluent.Kafka.dll
            $config = [Confluent.Kafka.ProducerConfig] @{
                BootstrapServers = '{{servers}}'; EnableIdempotence = $true; EnableDeliveryReports = $false; QueueBufferingMaxMessages = {{count}}
            }
            {{CreateRows(count)}}
            $clock = [Diagnostics.Stopwatch]::StartNew()
            $producer = [Confluent.Kafka.ProducerBuilder[string, string]]::new($config).Build()
            foreach ($row in $rows) {
                $producer.Produce($topic, [Confluent.Kafka.Message[string, string]] @{ Value = $row | ConvertTo-Json -Compress })
            }
            $null = $producer.Flush([timespan]::FromMinutes(5))
            {{count}} / $clock.Elapsed.TotalSeconds
            $sent = ((Get-WiberTopic $topic).Partitions.EndOffset | Measure-Object -Sum).Sum
            if ($sent -ne {{count}}) { throw "only $sent messages were stored" }
            """;
        return RunAsync(cluster, Module, script, stored: 0, cancellationToken);
    }

    /// <summary>Returns the peak working set, in MB, of a session that runs one pipeline of strings.</summary>
    public Task<double> MeasurePeakAsync(WiberCluster cluster, long count, bool receives, CancellationToken cancellationToken)
    {
        string pipeline = receives
            ? "Receive-WiberMessage $topic | & { process { $null = $_.Payload } }"
            : $$"""& { for ($i = 0; $i -lt {{count}}; $i++) { "line number $i" } } | Send-WiberMessage $topic""";
        return RunAsync(cluster, Module, $"{pipeline}; (Get-Process -Id $PID).PeakWorkingSet64 / 1e6", receives ? count : 0, cancellationToken);
    }

    /// <summary>Counts the jobs that the cluster has acknowledged, which includes storing their output.</summary>
    public Task<double> RunJobsAsync(WiberCluster cluster, string block, string options, CancellationToken cancellationToken)
    {
        string script = $$"""
            foreach ($run in @{ Queue = 'warm-up'; Time = $warmUp }, @{ Queue = 'measured'; Time = $seconds }) {
                $null = New-WiberQueue $run.Queue -Topic $topic -RunExisting -TimeLimit 0 -KeepOutput:$false
                $null = Register-WiberHandler $run.Queue { {{block}} } -Parallel 4 {{options}}
                $first = (Get-WiberQueue $run.Queue).Done
                $clock = [Diagnostics.Stopwatch]::StartNew()
                do {
                    Start-Sleep -Milliseconds 100
                    $done = (Get-WiberQueue $run.Queue).Done
                } while ($clock.Elapsed.TotalSeconds -lt $run.Time -and $done -lt $stored)
                $rate = ($done - $first) / $clock.Elapsed.TotalSeconds
                if ($failure = (Get-WiberHandler).LastError) { throw $failure }
                Unregister-WiberHandler $run.Queue
            }
            $rate
            """;
        return RunAsync(cluster, Module, script, storedCount, cancellationToken);
    }

    /// <summary>
    /// Pipes objects through a queue, and includes the wait for their output. The session is new, so there is no warm-up.
    /// </summary>
    public Task<double> RunRowsInQueueAsync(WiberCluster cluster, int count, bool isBaseline, CancellationToken cancellationToken)
    {
        string script = $"""
            {DeclareReports}
            {TimeRows(count, "Start-WiberJob reports | Receive-WiberJob -Wait")}
            Unregister-WiberHandler reports
            """;
        return RunAsync(cluster, isBaseline ? Path.GetFullPath(BaselineModule!) : Module, script, stored: 0, cancellationToken);
    }

    public Task<double> RunRowsInParallelAsync(WiberCluster cluster, int count, CancellationToken cancellationToken)
    {
        const string Block = "[pscustomobject] @{ Customer = $_.Customer; Result = 'copied' }";
        string script = TimeRows(count, $"ForEach-Object -Parallel {{ {Block} }} -ThrottleLimit 4");
        return RunAsync(cluster, Module, script, stored: 0, cancellationToken);
    }

    /// <summary>Runs an empty script file in four processes at a time, and fails if a process is left.</summary>
    public Task<double> RunIsolatedAsync(WiberCluster cluster, long count, CancellationToken cancellationToken)
    {
        string script = $$"""
            $null = New-WiberQueue empty -Attempts 1
            $file = New-Item (Join-Path (Split-Path $env:WIBER_CONFIG) empty.ps1) -Value 'param($Number)' -Force
            $null = Register-WiberHandler empty -FilePath $file -Parallel 4
            $clock = [Diagnostics.Stopwatch]::StartNew()
            1..{{count}} | Start-WiberJob empty | Receive-WiberJob -Wait
            {{count}} / $clock.Elapsed.TotalSeconds
            $left = @(Get-Process (Get-Process -Id $PID).Name | Where-Object { $_.Parent.Id -eq $PID })
            if ($left) { throw "$($left.Count) processes are left" }
            Unregister-WiberHandler empty
            """;
        return RunAsync(cluster, Module, script, stored: 0, cancellationToken);
    }

    public Task<double> RunStartJobAsync(WiberCluster cluster, long count, CancellationToken cancellationToken)
    {
        string script = $$"""
            Start-Job { } | Receive-Job -Wait -AutoRemoveJob
            $clock = [Diagnostics.Stopwatch]::StartNew()
            foreach ($i in 1..{{count}}) {
                if (@(Get-Job).Count -eq 4) { Get-Job | Wait-Job -Any | Receive-Job -Wait -AutoRemoveJob }
                $null = Start-Job { }
            }
            Get-Job | Receive-Job -Wait -AutoRemoveJob
            {{count}} / $clock.Elapsed.TotalSeconds
            """;
        return RunAsync(cluster, Module, script, stored: 0, cancellationToken);
    }

    /// <summary>Runs one job after another, and returns the median milliseconds from the start to the received output.</summary>
    public Task<double> TimeJobsAsync(WiberCluster cluster, int count, bool isBaseline, CancellationToken cancellationToken)
    {
        string script = $$"""
            {{DeclareReports}}
            $times = foreach ($i in 1..{{count}}) {
                $clock = [Diagnostics.Stopwatch]::StartNew()
                $result = [pscustomobject] @{ Customer = $i } | Start-WiberJob reports | Receive-WiberJob -Wait
                $clock.Elapsed.TotalMilliseconds
                if ($result.Customer -ne $i) { throw "job $i returned $result" }
            }
            ($times | Sort-Object)[{{count / 2}}]
            Unregister-WiberHandler reports
            """;
        return RunAsync(cluster, isBaseline ? Path.GetFullPath(BaselineModule!) : Module, script, stored: 0, cancellationToken);
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private static string CreateRows(long count) =>
        $$"""$rows = foreach ($i in 1..{{count}}) { [pscustomobject] @{ Number = $i; Customer = "c$i"; Total = 12.5; City = 'Berlin' } }""";

    private static string TimeRows(int count, string pipeline) => $$"""
        $rows = 1..{{count}} | ConvertFrom-Csv -Header Customer
        $clock = [Diagnostics.Stopwatch]::StartNew()
        $results = $rows | {{pipeline}}
        {{count}} / $clock.Elapsed.TotalSeconds
        if (($results.Customer | Sort-Object -Unique).Count -ne {{count}}) { throw 'results are missing' }
        """;

    private async Task<double> RunAsync(WiberCluster cluster, string module, string script, long stored, CancellationToken cancellationToken)
    {
        await using (IBenchmarkTopic topic = await cluster.CreateTopicAsync(CaseSide.Topic, cancellationToken))
        {
            var queue = new PublishQueue(OutstandingMax, stored, TimeSpan.FromHours(1));
            await topic.FillAsync(queue, payloadBytes, cancellationToken);
            if (queue.Acknowledged.Count != stored)
            {
                throw new InvalidOperationException($"only {queue.Acknowledged.Count} of {stored} messages were stored");
            }
        }

        string command = string.Create(CultureInfo.InvariantCulture, $$"""
            $ErrorActionPreference = 'Stop'
            $WarningPreference = $ProgressPreference = 'SilentlyContinue'
            Import-Module $env:WIBER_MODULE
            $topic, $bytes, $stored = '{{CaseSide.Topic}}', {{payloadBytes}}, {{stored}}
            $seconds = {{duration.TotalSeconds}}
            $warmUp = $seconds / {{CaseSide.WarmUpDivisor}}
            [string] (& { {{script}} })
            """);
        var environment = new Dictionary<string, string>
        {
            ["WIBER_CONFIG"] = cluster.Config.FilePath,
            ["WIBER_MODULE"] = module,
            ["POWERSHELL_TELEMETRY_OPTOUT"] = "1",
        };
        return double.Parse(
            await ServerProcess.RunAsync(Pwsh!, ["-NoProfile", "-NonInteractive", "-Command", command], cancellationToken, environment),
            CultureInfo.InvariantCulture);
    }
}
