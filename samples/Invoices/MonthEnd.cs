using Wiber.Client.Hosting;

namespace Wiber.Samples.Invoices;

public sealed record CloseMonth(string Month, int[] Invoices);

public sealed record Invoice(int Number);

public sealed record Summary(string Month);

public sealed record Reminder(int Invoice);

/// <summary>Starts a child for each invoice, and a follow-up. An attempt after a crash starts none of them twice.</summary>
public sealed class CloseMonthHandler(IJobStarter jobs) : IJobHandler<CloseMonth>
{
    public async Task HandleAsync(CloseMonth job, MessageContext context, CancellationToken cancellationToken)
    {
        string parent = context.Message.JobName!;
        IEnumerable<Invoice> invoices = job.Invoices.Select(number => new Invoice(number));
        await jobs.StartChildrenAsync("billing", parent, invoices, id: each => $"{each.Number}", cancellationToken: cancellationToken);
        await jobs.StartAfterAsync("billing", parent, new Summary(job.Month), id: "summary", cancellationToken);
    }
}

public sealed class SummaryHandler(Billing billing) : IJobHandler<Summary>
{
    public Task HandleAsync(Summary job, MessageContext context, CancellationToken cancellationToken)
    {
        if (context.Message.Run is { State: not "done" } run)
        {
            // A follow-up also runs after a failure. A retry of the run starts it again.
            context.Message.FailPermanently($"{job.Month} is incomplete: {run}");
        }
        else if (billing.IsLedgerLocked)
        {
            context.Message.Postpone(TimeSpan.FromMinutes(5));
        }
        else
        {
            context.Message.WriteOutput($"closed {job.Month}");
        }

        return Task.CompletedTask;
    }
}

public sealed class Billing(IJobStarter jobs)
{
    public bool IsLedgerLocked { get; init; }

    public async Task<string> SendAsync(Invoice job)
    {
        await jobs.StartAsync("billing", new Reminder(job.Number), id: $"reminder-{job.Number}", delay: TimeSpan.FromDays(14));
        return $"invoice-{job.Number}.pdf";
    }

    public Task PayAsync(int invoice) => jobs.CancelAsync("billing", $"reminder-{invoice}");
}
