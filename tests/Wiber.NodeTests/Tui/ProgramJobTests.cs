using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures.Client.Consuming;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api.Groups;
using Wiber.Testing;
using static Wiber.Fixtures.Tui.StepProgram;

namespace Wiber.NodeTests.Tui;

/// <summary>The streams, files and signals of a program that <c>wiber run</c> starts for a job.</summary>
public sealed class ProgramJobTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private const string NeedsShell = "the job is a shell script";

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-job-").FullName;
    private readonly string _name = $"q{Guid.NewGuid():n}";
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));

    public void Dispose()
    {
        _client.Dispose();
        _deadline.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("\e[31mlocked\e[0m\n", "", "exit code 1\nLast output:\nlocked", "exit code 1 | locked")]
    [InlineData("", "\e[31mTrace\n  locked\e[0m\n at f\n", "exit code 1: Trace\n  locked\n at f", "exit code 1: Trace | locked")]
    [InlineData("step 1", "Trace\nlocked", "exit code 1: Trace\nlocked\nLast output:\nstep 1", "exit code 1: Trace | locked | step 1")]
    public async Task The_last_error_has_each_stream_once(string output, string error, string expected, string summary)
    {
        string log = await RunAsync(["x"], "--attempts", "1", "--", Dotnet, Steps, $"write|stdout|{output}", $"write|stderr|{error}", "exit|1");

        string lastError = (await GetJobAsync(0)).LastError!;
        Assert.Equal((expected, summary), (lastError, JobError.Summarize(lastError)));
        Assert.Matches($@"(?m)^wiber: [-\d]+ [:\d]+Z job {_name}@0 failed", log);
    }

    [Fact]
    public void A_summary_has_the_whole_message_that_PowerShell_wrapped() => Assert.Equal(
        "exit code 1: a.ps1:1 | Cannot find path x",
        JobError.Summarize("exit code 1: a.ps1:1\nLine |\n   1 |  gc x\n     |  ~~~~\n     | Cannot find\n     | path x"));

    [Fact]
    public void A_long_error_keeps_the_end_of_both_streams()
    {
        string error = JobError.Compose(JobError.OfProgram(1, $"{new string('e', 1_990)}\nlocked"), null, $"{new string('o', 1_980)}\nstep\nlocked");

        Assert.InRange(error.Length, 0, JobError.CharsMax);
        Assert.Matches($"^exit code 1: e+\nlocked{JobFailure.DetailSeparator}Last output:\no+\nstep$", error);
    }

    [Fact]
    public async Task A_done_job_keeps_standard_error_apart_from_its_result()
    {
        await _client.CreateQueueAsync(_name);
        await RunAsync(
            ["0", "1"], "--attempts", "1", "--", Dotnet, Steps, "write|stdout|out", "write|stderr|err", "require|%INPUT%|0");

        JobOutput done = (await _client.GetJobOutputAsync(await GetJobAsync(0)))!;
        Assert.Equal(("out", "err"), (done.GetText(), done.StandardError));
        Assert.Equal(["out", "err"], done.GetLines());
        Assert.Matches("^(out\nerr|err\nout)", (await _client.GetLastOutputAsync(await GetJobAsync(1)))!.GetText());
    }

    [UnixFact(NeedsShell)]
    public async Task A_record_has_the_start_and_the_end_of_both_streams_and_a_redrawn_line_once()
    {
        const string Flood = "seq 400000; seq 400000 >&2";

        await _client.CreateQueueAsync(_name);
        await RunAsync(
            [Flood, $"{Flood}; exit 1", "echo start; seq 400000 | tr '\\n' '\\r'; printf '\\nresult\\n'", "printf 'a\\rb'"],
            "--attempts", "1", "--", "sh");

        foreach (int offset in (int[])[0, 1])
        {
            JobOutput flooded = (await _client.GetLastOutputAsync(await GetJobAsync(offset)))!;
            Assert.True(flooded.Truncated);
            Assert.All([flooded.GetText(), flooded.StandardError], text => Assert.Matches(@"^1\n2\n[\d\n]+\[.*omitted.*\][\d\n]+\n400000\n$", text));
        }

        JobOutput redrawn = (await _client.GetJobOutputAsync(await GetJobAsync(2)))!;
        Assert.Equal(("start\n400000\r\nresult\n", false), (redrawn.GetText(), redrawn.Truncated));
        Assert.Equal("a\rb", (await _client.GetJobOutputAsync(await GetJobAsync(3)))!.GetText());
    }

    [Fact]
    public async Task A_permanent_failure_counts_once_with_any_exit_code()
    {
        const string Fail = "write|%WIBER_MESSAGE_FAIL_FILE%|";

        await RunAsync([$"{Fail}no customer\n;write|%WIBER_MESSAGE_POSTPONE_FILE%|1h", $"{Fail};exit|3", "exit|0"], "--", Dotnet, Steps);

        QueueJob[] jobs = [await GetJobAsync(0), await GetJobAsync(1), await GetJobAsync(2)];
        Assert.Equal(["dead no customer", "dead exit code 3", "done "], jobs.Select(job => $"{job.State} {job.LastError}"));
    }

    [UnixFact(NeedsShell)]
    public async Task A_payload_file_is_private_and_temporary_and_leaves_standard_input_empty()
    {
        await _client.CreateQueueAsync(_name);
        await RunAsync(["S\ntext"], "--stdin", "false", "--", "sh", "-c", "f=$WIBER_MESSAGE_PAYLOAD_FILE; find $f -perm 600; cat - $f");

        string[] printed = (await _client.GetJobOutputAsync(await GetJobAsync(0)))!.GetText().Split('\n', 2);
        Assert.Equal("S\ntext", printed[1]);
        Assert.False(File.Exists(printed[0]));
    }

    [UnixFact(NeedsShell)]
    public async Task A_program_has_the_default_action_for_SIGPIPE() => Assert.Contains(
        "exit code 141", await RunAsync(["kill -PIPE $$"], "--attempts", "1", "--", "sh"), StringComparison.Ordinal);

    [UnixFact(NeedsShell)]
    public async Task A_slow_reader_gets_every_byte()
    {
        const string Job = "head -c 100000 /dev/urandom > sent; cat sent; : > ended";

        await RunInShellAsync([Job], "\"$@\" | (until [ -e ended ]; do sleep 0.1; done; sleep 2; cat > got)");

        Assert.Equal(await File.ReadAllBytesAsync(Path.Combine(_folder, "sent")), await File.ReadAllBytesAsync(Path.Combine(_folder, "got")));
    }

    [UnixFact(NeedsShell)]
    public async Task A_background_process_can_write_after_the_worker_has_exited()
    {
        const string Job = "(until [ -e exited ]; do sleep 0.1; done; echo warning >&2; echo late) & echo early";

        await RunInShellAsync([Job], "(\"$@\"; : > exited) | cat > got");

        Assert.Equal("early\nlate\n", await File.ReadAllTextAsync(Path.Combine(_folder, "got")));
    }

    [LinuxFact("only Linux has the sentinel")]
    public async Task A_killed_worker_takes_the_processes_of_its_running_job_with_it_and_no_others()
    {
        // Each process holds a lock while it lives. The last ones have no parent, no environment, or their own session.
        const string Finished = "exec 9> daemon; flock 9; while [ -e daemon ]; do sleep 0.1; done > /dev/null 2>&1 &";
        const string Running = """
            exec 9> job; flock 9; trap '' TERM HUP; loop='while [ -e job ]; do sleep 0.1; done'
            (sh -c "$loop" &); env -i sh -c "$loop" & setsid sh -c "$loop" &
            sleep 1; : > started; exec env -i sh -c "$loop"
            """;

        await RunInShellAsync([Finished, Running], """
            "$@" & until [ -e started ]; do sleep 0.1; done; kill -KILL $!
            flock -w 20 job true; job=$?; flock -n daemon true; echo "job $job, daemon $?" > locks
            """);

        Assert.Equal("job 0, daemon 1\n", await File.ReadAllTextAsync(Path.Combine(_folder, "locks")));
    }

    [UnixFact(NeedsShell)]
    public async Task Lost_output_fails_its_attempt_and_later_programs_handle_the_error_themselves()
    {
        await RunInShellAsync(
            ["until [ -e closed ]; do sleep 0.1; done; echo lost", "trap '' PIPE; echo ignored; true"], "\"$@\" | (exec <&-; : > closed)");

        Assert.StartsWith("cannot write the program's output", (await GetJobAsync(0)).LastError, StringComparison.Ordinal);
        Assert.Equal("done", (await GetJobAsync(1)).State);
    }

    private async Task<QueueJob> GetJobAsync(long offset) =>
        (await _client.SendJobsAsync(_name, "status", [new JobRange { Topic = _name, Partition = 0, Offset = offset }], _deadline.Token))[0];

    /// <summary>Returns the arguments of a worker for the jobs.</summary>
    private async Task<string[]> PublishAsync(string[] jobs)
    {
        await _client.EnsureQueueAsync(_name);
        await _client.PublishAsync(_name, [.. jobs.Select(job => OutgoingMessage.Text(job))]);
        return ["queue", "run", _name, "--max", $"{jobs.Length}", "--request-timeout", "60", "-c", $"{node.Http.BaseAddress}"];
    }

    private async Task<string> RunAsync(string[] jobs, params string[] args)
    {
        args = args.Contains("--stdin") ? args : ["--stdin", .. args];
        ConsoleRun run = await ConsoleRun.OfAsync([.. await PublishAsync(jobs), .. args], cancellationToken: _deadline.Token);
        Assert.True(run.ExitCode == 0, run.Error);
        return run.Error;
    }

    /// <summary>Runs a script in which "$@" is a worker process, whose jobs are shell scripts.</summary>
    private async Task RunInShellAsync(string[] jobs, string script)
    {
        ProcessStartInfo wiber = ConsoleExecutable.CreateStart();
        string[] worker = [wiber.FileName, .. wiber.ArgumentList, .. await PublishAsync(jobs), "--stdin", "--attempts", "1", "--", "sh"];
        using Process shell = Process.Start(new ProcessStartInfo("sh", ["-c", script, "sh", .. worker]) { WorkingDirectory = _folder })!;
        try
        {
            await shell.WaitForExitAsync(_deadline.Token);
        }
        finally
        {
            shell.Kill(entireProcessTree: true);
        }
    }
}
