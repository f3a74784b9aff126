using System.Runtime.InteropServices;
using Wiber.BrowserTests.Everyday;
using Xunit.Runner.InProc.SystemConsole;

return args switch
{
    ["answers"] => await InNewFolderAsync(AnswersTrial.RunAsync),
    ["answers", var folder] => await AnswersTrial.RunAsync(folder),
    ["serve", var folder] => await ServeAsync(folder),
    [] or ["--help"] => Usage(),
    _ => await ConsoleRunner.Run(args),
};

static async Task<int> InNewFolderAsync(Func<string, Task<int>> run)
{
    DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-everyday-");
    try
    {
        return await run(folder.FullName);
    }
    finally
    {
        folder.Delete(recursive: true);
    }
}

static async Task<int> ServeAsync(string folder)
{
    using var ending = new CancellationTokenSource();
    using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, End);
    using PosixSignalRegistration terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, End);
    await using EverydayCluster cluster = await EverydayCluster.StartAsync(folder);
    Console.WriteLine($"{cluster.Address} with any name and the password {cluster.Token}");
    await Task.Delay(Timeout.Infinite, ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    return 0;

    void End(PosixSignalContext signal)
    {
        signal.Cancel = true;
        ending.Cancel();
    }
}

static int Usage()
{
    Console.Error.WriteLine("""
        What is done with the dashboard by hand, in a browser and against nodes of its own: 200 topics, one of them with 1,000,000
        messages, messages of 1 MB, and 1,000 new messages a second. FOLDER keeps the messages for the next run.

          answers [FOLDER]    how long every action takes over a link of 20 Mbit/s, and how much comes while the page is only watched
          serve FOLDER        the page, to look at it, until Ctrl+C
        """);
    return 2;
}
