using System.Runtime.InteropServices;
using Wiber.Admin.Services;
using Wiber.Client.Consuming;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Handlers;

/// <summary>Runs a program for messages until there were enough, or until the grace after an interrupt has passed.</summary>
internal sealed class ProgramWork(long countMax, TimeSpan grace, TextWriter error, CancellationToken interrupt) : IDisposable
{
    /// <summary>Wrappers such as timeout and sudo can deliver one Ctrl+C twice.</summary>
    private const int RepeatedSignalMs = 300;

    private readonly CancellationTokenSource _enough = new();

    // Not disposed: a signal can still cancel it.
    private readonly CancellationTokenSource _stop = new();
    private PosixSignalRegistration? _secondInterrupt;
    private long _count;
    private int _running;

    /// <summary>Canceled when the running programs must stop.</summary>
    public CancellationToken Abort => _stop.Token;

    /// <exception cref="CommandException">The program cannot be started.</exception>
    /// <exception cref="OperationCanceledException">It was cancelled.</exception>
    public async Task RunAsync(GroupConsumer consumer, Func<Message, CancellationToken, Task> handle)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(_enough.Token, interrupt);
        using CancellationTokenRegistration shutdown = interrupt.Register(BeginShutdown);
        try
        {
            await consumer.HandleUntilAsync(
                (message, stopping) => HandleAsync(handle, message, stopping), ending.Token, _stop.Token);
        }
        catch (OperationCanceledException)
            when (_enough.IsCancellationRequested && !_stop.IsCancellationRequested && !interrupt.IsCancellationRequested)
        {
            // That was the last one.
        }
    }

    /// <summary>A message that failed counts when it does not come again.</summary>
    public void Count(MessageFailure failure)
    {
        if (failure.Pause is null)
        {
            Count();
        }
    }

    public void Dispose()
    {
        _enough.Dispose();
        _secondInterrupt?.Dispose();
    }

    private void BeginShutdown()
    {
        bool waits = Volatile.Read(ref _running) > 0 && grace > TimeSpan.Zero;
        _stop.CancelAfter(waits ? grace : TimeSpan.Zero);
        if (!waits)
        {
            return;
        }

        long began = Environment.TickCount64;
        _secondInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ =>
        {
            if (Environment.TickCount64 - began >= RepeatedSignalMs)
            {
                _stop.Cancel();
            }
        });
        try
        {
            error.WriteLine(
                $"wiber: waiting up to {Quantity.Time((long)grace.TotalMilliseconds)} for running programs"
                + (ServiceLink.IsOpen ? "" : "; press Ctrl+C to stop them"));
        }
        catch (IOException)
        {
            // The interrupt was the hangup of the terminal.
        }
    }

    private async Task HandleAsync(Func<Message, CancellationToken, Task> handle, Message message, CancellationToken stopping)
    {
        Interlocked.Increment(ref _running);
        try
        {
            await handle(message, stopping);
        }
        catch (CommandException)
        {
            // No fault of the message: all ends with it.
            await _stop.CancelAsync();
            throw;
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }

        if (message.Job?.Postponement is null)
        {
            Count();
        }
    }

    private void Count()
    {
        if (Interlocked.Increment(ref _count) >= countMax)
        {
            _enough.Cancel();
        }
    }
}
