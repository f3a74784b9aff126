using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace Wiber.TestProgram;

/// <summary>
/// Runs each argument as a step, such as <c>write|stdout|hello</c>. Without arguments, it reads the steps from standard input, separated
/// by semicolons. %NAME% is an environment variable, and %INPUT% is standard input.
/// </summary>
internal static class Steps
{
    private static readonly Lazy<string> Input = new(() => new StreamReader(Console.OpenStandardInput()).ReadToEnd());

    private static void Main(string[] args)
    {
        foreach (string step in args.Length > 0 ? args : Input.Value.Split(';'))
        {
            Run(Array.ConvertAll(step.Split('|'), Expand));
        }
    }

    private static string Expand(string word) => Environment.ExpandEnvironmentVariables(
        word.Contains("%INPUT%", StringComparison.Ordinal) ? word.Replace("%INPUT%", Input.Value, StringComparison.Ordinal) : word);

    private static void Run(string[] step)
    {
        switch (step)
        {
            case ["write", var target, var text]:
                Append(target, Encoding.UTF8.GetBytes(text));
                break;
            case ["write-hex", var target, var hex]:
                Append(target, Convert.FromHexString(hex));
                break;
            case ["read-once", var target]:
                byte[] buffer = new byte[4 << 20];
                Append(target, buffer.AsSpan(0, Console.OpenStandardInput().Read(buffer)));
                break;
            case ["await", var file]:
                while (!File.Exists(file))
                {
                    Thread.Sleep(50);
                }

                break;
            case ["unless", var file, .. var rest] when !File.Exists(file):
                Run(rest);
                break;
            case ["require", var actual, var expected] when actual != expected:
                Environment.Exit(1);
                break;
            case ["unless" or "require", _, _, ..]:
                break;
            case ["succeed-at-sigterm"]:
                GCHandle.Alloc(PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => Environment.Exit(0)));
                break;
            case ["exit", var code]:
                Environment.Exit(int.Parse(code, CultureInfo.InvariantCulture));
                break;
            default:
                throw new ArgumentException($"unknown step: {string.Join('|', step)}", nameof(step));
        }
    }

    private static void Append(string target, ReadOnlySpan<byte> bytes)
    {
        using Stream stream = target switch
        {
            "stdout" => Console.OpenStandardOutput(),
            "stderr" => Console.OpenStandardError(),
            _ => new FileStream(target, FileMode.Append, FileAccess.Write, FileShare.ReadWrite),
        };
        stream.Write(bytes);
    }
}
