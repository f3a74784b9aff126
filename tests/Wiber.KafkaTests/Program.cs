using Wiber.KafkaTests;
using Xunit.Runner.InProc.SystemConsole;

if (args is not [nameof(WordCount), .. var arguments])
{
    return await ConsoleRunner.Run(args);
}

await WordCount.RunAsync(arguments);
return 0;
