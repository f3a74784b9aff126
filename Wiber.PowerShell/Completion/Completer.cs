using System.Collections;
using System.Collections.ObjectModel;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Security;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Connection;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Completion;

/// <summary>
/// Completes an argument with names of the cluster that the command line means. It never throws and never takes longer than its
/// patience: without an answer it completes nothing.
/// </summary>
public abstract class Completer : IArgumentCompleter
{
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(100);

    /// <summary>Completes an argument.</summary>
    public IEnumerable<CompletionResult> CompleteArgument(
        string commandName,
        string parameterName,
        string wordToComplete,
        CommandAst commandAst,
        IDictionary fakeBoundParameters)
    {
        string word = (wordToComplete ?? "").Trim('\'', '"');
        return Find(fakeBoundParameters)
            .Where(name => name.StartsWith(word, StringComparison.OrdinalIgnoreCase))
            .Where(name => TerminalText.Escape(name) == name)
            .Select(name => new CompletionResult(Quote(name), name, CompletionResultType.ParameterValue, name));
    }

    /// <summary>Finds the names.</summary>
    /// <param name="client">The cluster.</param>
    /// <param name="config">Its configuration, or null.</param>
    /// <param name="bound">The other arguments of the command line.</param>
    /// <param name="cancellationToken">Ends at the patience's end.</param>
    internal abstract Task<IEnumerable<string>> FindAsync(
        WiberClient client, ClusterConfig? config, IDictionary bound, CancellationToken cancellationToken);

    /// <summary>PowerShell reads a leading dash as a parameter name, and typographic quotes as quotes.</summary>
    private static string Quote(string name) =>
        !name.StartsWith('-') && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or ':')
            ? name
            : $"'{CodeGeneration.EscapeSingleQuotedStringContent(name)}'";

    private IReadOnlyList<string> Find(IDictionary bound)
    {
        try
        {
            // Only this thread knows the session.
            (ClusterTarget target, WiberClientOptions options) = FindTarget(bound);

            // On another thread, for reading a file may take as long as it wants.
            Task<IReadOnlyList<string>> finding = Task.Run(() => FindInTimeAsync(target, options, bound));
            return finding.Wait(Patience) ? finding.Result : [];
        }
        catch (Exception)
        {
            // Whatever it is, the user is still typing: running the command tells it.
            return [];
        }
    }

    /// <summary>Returns the cluster and the credentials that the command would use if it ran now.</summary>
    private static (ClusterTarget Cluster, WiberClientOptions Options) FindTarget(IDictionary? bound)
    {
        // PowerShell does not move its process to the folder in which the session is; only the session knows where it is.
        using var shell = System.Management.Automation.PowerShell.Create(RunspaceMode.CurrentRunspace);
        Collection<PSObject?> answers = shell
            .AddScript($"$ExecutionContext.SessionState.Path; $PSDefaultParameterValues['{ClusterCommand.TokenDefault}']")
            .Invoke<PSObject?>();
        var session = (PathIntrinsics)answers[0]!.BaseObject;
        var token = (bound?["Token"] ?? answers[1]?.BaseObject) as SecureString;
        string folder = session.CurrentFileSystemLocation.ProviderPath;
        ClusterTarget cluster = bound?["Config"] as string is { Length: > 0 } named
            ? Session.Resolve(named, session.GetUnresolvedProviderPathFromPSPath)
            : Session.ResolveDefault(folder);
        return (cluster, new WiberClientOptions { Token = ClusterCommand.Reveal(token), BaseDirectory = folder });
    }

    private async Task<IReadOnlyList<string>> FindInTimeAsync(ClusterTarget target, WiberClientOptions options, IDictionary? bound)
    {
        using var patience = new CancellationTokenSource(Patience);
        using ClusterConnection connection = ClusterConnection.Open(
            target,
            options with { CallTimeout = Patience, AttemptTimeout = Patience, ConnectTimeout = Patience, MetadataConsistency = ReadConsistency.Local });
        IEnumerable<string> names = await FindAsync(
            connection.Client, connection.Config, bound ?? new Hashtable(), patience.Token).ConfigureAwait(false);
        return names.Order(StringComparer.Ordinal).ToArray();
    }
}

/// <summary>Completes paths, those of TOML files first.</summary>
public sealed class ConfigCompleter : IArgumentCompleter
{
    /// <summary>Completes an argument.</summary>
    public IEnumerable<CompletionResult> CompleteArgument(
        string commandName,
        string parameterName,
        string wordToComplete,
        CommandAst commandAst,
        IDictionary fakeBoundParameters) => CompletionCompleters.CompleteFilename(wordToComplete ?? "")
            .OrderBy(result => result.CompletionText.TrimEnd('\'').EndsWith(".toml", StringComparison.Ordinal) ? 0 : 1);
}

/// <summary>Completes names of consumer groups.</summary>
public sealed class GroupCompleter : Completer
{
    internal override async Task<IEnumerable<string>> FindAsync(
        WiberClient client, ClusterConfig? config, IDictionary bound, CancellationToken cancellationToken) =>
        (await client.GetGroupsAsync(cancellationToken).ConfigureAwait(false)).Select(group => group.Group);
}

/// <summary>Completes ids of nodes: those of the file, else those that the cluster names.</summary>
public sealed class NodeCompleter : Completer
{
    internal override async Task<IEnumerable<string>> FindAsync(
        WiberClient client, ClusterConfig? config, IDictionary bound, CancellationToken cancellationToken) =>
        config is not null
            ? config.Nodes.Select(node => node.Id)
            : (await client.GetMembersAsync(cancellationToken).ConfigureAwait(false)).Nodes.Select(node => node.Id);
}

/// <summary>Completes names of topics.</summary>
public sealed class TopicCompleter : Completer
{
    internal override async Task<IEnumerable<string>> FindAsync(
        WiberClient client, ClusterConfig? config, IDictionary bound, CancellationToken cancellationToken) =>
        (await client.GetTopicsAsync(cancellationToken).ConfigureAwait(false)).Select(topic => topic.Topic);
}
