using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Replica;
using Wiber.Platform.Security;
using Wiber.Platform.Security.Accounts;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// One connection of a protocol of its own, from its first request to its end: answers in order, and pushes messages between the
/// answers.
/// </summary>
internal abstract class ClientSession : IDisposable
{
    private readonly CancellationTokenSource _ended;
    private readonly List<Task> _pushes = [];

    protected ClientSession(ClientConnection connection, SessionServices node, string howToShowToken)
    {
        Connection = connection;
        Node = node;
        _ended = CancellationTokenSource.CreateLinkedTokenSource(node.Stopping, node.Retirement.Token);
        Ended = _ended.Token;
        Access = new SessionAccess(node.Tokens, howToShowToken, _ended.Cancel, connection.Client) { Admit = AdmitLogin };
    }

    protected ClientConnection Connection { get; }

    protected SessionServices Node { get; }

    /// <summary>Whether this node can be read from.</summary>
    protected ReadGate Gate => Node.Gate;

    /// <summary>What the client may do.</summary>
    protected SessionAccess Access { get; }

    /// <summary>Cancelled when the session ends.</summary>
    protected CancellationToken Ended { get; }

    /// <summary>What is pushed to the client.</summary>
    protected IReadOnlyList<Task> Pushes => _pushes;

    /// <summary>Serves the client until it is done or gone, or the node stops.</summary>
    public async Task RunAsync()
    {
        try
        {
            Ended.ThrowIfCancellationRequested();
            if (Connection.Rejection is { } rejection)
            {
                await RejectAsync(rejection);
                return;
            }

            await Node.VersionGate.WaitAsync(Ended);
            if (!Node.Faults.IsCut)
            {
                await AnswerAllAsync();
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            // The client went away or takes nothing, or the node stops.
        }
        finally
        {
            await _ended.CancelAsync();
            await Task.WhenAll(_pushes);
            await LeaveAsync();
        }
    }

    public void Dispose()
    {
        Access.Dispose();
        _ended.Dispose();
    }

    /// <summary>Answers one request after the other until the client is done.</summary>
    protected abstract Task AnswerAllAsync();

    /// <summary>What is left to do when the session has ended.</summary>
    protected virtual Task LeaveAsync() => Task.CompletedTask;

    /// <summary>
    /// Ends the session, which closes the connection gracefully. TCP retransmits a FIN but not a reset, so a client that
    /// waits for a response during a network partition would never learn of an abort.
    /// </summary>
    protected void Disconnect() => _ = _ended.CancelAsync();

    /// <summary>A request that was refused; false if the connection cannot go on behind it.</summary>
    protected async Task<bool> GoOnAsync(bool isLast)
    {
        if (isLast)
        {
            await Connection.LingerAsync(Ended);
        }

        return !isLast;
    }

    /// <summary>What comes to a topic from now on: its place is fixed here, so that nothing is missed that is published after an answer.</summary>
    /// <exception cref="ProblemException">The node does not have its state yet, or has stalled.</exception>
    protected MessageSource OpenEnd(string topic)
    {
        Gate.RequireState();
        if (Node.Stall.IsStalled)
        {
            throw new ProblemException(StalledReads.Problem);
        }

        var read = new TopicRead
        {
            Topic = topic,
            SkipsCopy = SentBackRule.SkipAll,
            MessagesMax = ApiLimits.StreamMessagesMax,
            BytesMax = ApiLimits.StreamBytesMax,
        };
        return new MessageSource(Node.Broker, Node.Limits, read, Node.Broker.FindEnd(topic, null)) { Owner = Access.Caller.Grant?.Name };
    }

    /// <summary>
    /// Pushes messages until the session ends, and ends it when it cannot go on: a client that waits for messages must not wait in
    /// vain.
    /// </summary>
    /// <param name="source">Where they come from. It is disposed of.</param>
    /// <param name="write">Writes some of them.</param>
    protected void Push(MessageSource source, Func<IReadOnlyList<StoredMessage>, Task> write) =>
        _pushes.Add(PushAsync(source, write));

    /// <summary>Tells the client why nothing more is pushed.</summary>
    protected virtual Task TellEndAsync(ProblemException reason) => Task.CompletedTask;

    /// <summary>Reports to the client that its account is rejected, without serving it.</summary>
    protected virtual async Task ReportRejectionAsync(AccountRejection rejection)
    {
        await TellEndAsync(new ProblemException(AccountGate.ProblemOf(rejection)));
        await Connection.LingerAsync(Ended);
    }

    private async Task RejectAsync(AccountRejection rejection)
    {
        // A check of the port sends nothing, and is not worth a warning.
        System.IO.Pipelines.ReadResult first = await Connection.Input.ReadAsync(Ended);
        bool hasRequest = !first.Buffer.IsEmpty;
        Connection.Input.AdvanceTo(first.Buffer.Start);
        if (hasRequest)
        {
            Node.Admission.Audit.RejectedLogin(Access.Origin, rejection.Reason);
            await ReportRejectionAsync(rejection);
        }
    }

    private void AdmitLogin(Grant grant)
    {
        if (Connection.Client is { } client && Node.Admission.Quotas.ChargeConnection(client, grant) is { } problem)
        {
            // The client gets the error first, but must not keep a connection that no quota counts.
            _ended.CancelAfter(TimeSpan.FromSeconds(1));
            throw new ProblemException(problem);
        }
    }

    private async Task PushAsync(MessageSource source, Func<IReadOnlyList<StoredMessage>, Task> write)
    {
        try
        {
            using (source)
            {
                await PushOrTellAsync(source, write);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            // The client went away or takes nothing, or the session ends.
        }
        finally
        {
            await _ended.CancelAsync();
        }
    }

    private async Task PushOrTellAsync(MessageSource source, Func<IReadOnlyList<StoredMessage>, Task> write)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(Ended, Node.Stall.Token);
        try
        {
            while (true)
            {
                IReadOnlyList<StoredMessage> messages = source.TakeAll();
                await (messages.Count > 0 ? write(messages) : source.WaitAsync(ApiLimits.StreamKeepAliveMs, waiting.Token));
            }
        }
        catch (ProblemException exception)
        {
            await TellEndAsync(exception);
        }
        catch (OperationCanceledException) when (waiting.IsCancellationRequested && !Ended.IsCancellationRequested)
        {
            await TellEndAsync(new ProblemException(StalledReads.Problem));
        }
    }
}

/// <summary>The services that every <see cref="ClientSession"/> uses.</summary>
internal sealed record SessionServices(
    MessageBroker Broker, AdmissionControl Admission, NodeLimits Limits, ReadGate Gate, VersionGate VersionGate, ReplicaStallWatch Stall,
    Retirement Retirement, SynchronizedClock Clock, FatalErrors Fatal, FaultEffects Faults, CancellationToken Stopping,
    Authenticator? Tokens = null);
