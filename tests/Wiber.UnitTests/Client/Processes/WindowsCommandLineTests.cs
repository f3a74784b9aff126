using Wiber.Admin.Processes;

namespace Wiber.UnitTests.Client.Processes;

/// <summary>
/// Goal: a program on Windows gets the arguments that it was given. Method: lines whose parts are known from the rules of Microsoft's
/// C runtime. 
/// </summary>
public sealed class WindowsCommandLineTests
{
    [Theory]
    [InlineData(@"""C:\a b\x.exe""")]
    [InlineData(@"""C:\a b\x.exe"" """"", "")]
    [InlineData(@"""C:\a b\x.exe"" ""--id"" ""n 1""", "--id", "n 1")]
    [InlineData(@"""C:\a b\x.exe"" ""C:\data\\""", @"C:\data\")]
    [InlineData(@"""C:\a b\x.exe"" ""say \""hi\"" \\\""""", @"say ""hi"" \""")]
    [InlineData(@"""C:\a b\x.exe"" ""C:\данные\資料""", @"C:\данные\資料")]
    public void Arguments_are_quoted_as_the_C_runtime_reads_them(string line, params string[] arguments) =>
        Assert.Equal(line, WindowsCommandLine.Of(@"C:\a b\x.exe", arguments));
}
