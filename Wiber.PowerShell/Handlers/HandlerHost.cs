using System.Collections.ObjectModel;
using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Host;
using System.Security;

namespace Wiber.PowerShell.Handlers;

/// <summary>The host of a handler's runspace. PowerShell reports an action that -WhatIf skips only to the host.</summary>
/// <param name="write">Receives each text that is written to the host, and whether it ends its line.</param>
internal sealed class HandlerHost(Action<string, bool> write) : PSHost
{
    private UserInterface? _interface;

    /// <summary>Receives the text instead while an <see cref="OutputFormatter"/> is running.</summary>
    public Action<string>? Redirect { get; set; }

    /// <summary>The number of transcripts that scripts have started and not stopped.</summary>
    public int Transcripts { get; set; }

    /// <summary>The code with which a script has asked the host to exit, or 0.</summary>
    public int ExitCode { get; set; }

    public override string Name => "Wiber";

    public override Version Version => typeof(PSHost).Assembly.GetName().Version!;

    public override Guid InstanceId { get; } = Guid.NewGuid();

    public override CultureInfo CurrentCulture => CultureInfo.CurrentCulture;

    public override CultureInfo CurrentUICulture => CultureInfo.CurrentUICulture;

    public override PSHostUserInterface UI => _interface ??= new UserInterface(Write);

    public static HostException CannotPrompt() =>
        new("a handler cannot prompt for input; specify all mandatory parameters, and -Confirm:$false");

    public override void EnterNestedPrompt() => throw CannotPrompt();

    public override void ExitNestedPrompt() => throw CannotPrompt();

    public override void NotifyBeginApplication()
    {
    }

    public override void NotifyEndApplication()
    {
    }

    public override void SetShouldExit(int exitCode) => ExitCode = exitCode;

    private void Write(string? text, bool endsLine)
    {
        if (Redirect is { } redirect)
        {
            redirect(text + (endsLine ? "\n" : ""));
        }
        else
        {
            write(text ?? "", endsLine);
        }
    }

    private sealed class UserInterface(Action<string?, bool> write) : PSHostUserInterface
    {
        public override PSHostRawUserInterface RawUI { get; } = new HandlerConsole();

        public override void Write(string value) => write(value, false);

        public override void Write(ConsoleColor foregroundColor, ConsoleColor backgroundColor, string value) => Write(value);

        public override void WriteLine(string value) => write(value, true);

        public override void WriteLine(ConsoleColor foregroundColor, ConsoleColor backgroundColor, string value) => WriteLine(value);

        public override void WriteErrorLine(string value) => WriteLine(value);

        public override string ReadLine() => throw CannotPrompt();

        public override SecureString ReadLineAsSecureString() => throw CannotPrompt();

        public override Dictionary<string, PSObject> Prompt(string caption, string message, Collection<FieldDescription> descriptions) =>
            throw new HostException($"{CannotPrompt().Message} (missing: {string.Join(", ", descriptions.Select(each => each.Name))})");

        public override int PromptForChoice(string caption, string message, Collection<ChoiceDescription> choices, int defaultChoice) =>
            throw CannotPrompt();

        public override PSCredential PromptForCredential(string caption, string message, string userName, string targetName) =>
            throw CannotPrompt();

        public override PSCredential PromptForCredential(
            string caption,
            string message,
            string userName,
            string targetName,
            PSCredentialTypes allowedCredentialTypes,
            PSCredentialUIOptions options) =>
            throw CannotPrompt();

        // The rest also arrives through the streams.
        public override void WriteDebugLine(string message)
        {
        }

        public override void WriteProgress(long sourceId, ProgressRecord record)
        {
        }

        public override void WriteVerboseLine(string message)
        {
        }

        public override void WriteWarningLine(string message)
        {
        }
    }
}
