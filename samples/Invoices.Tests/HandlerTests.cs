using Wiber.Client.Testing;
using Xunit;

namespace Wiber.Samples.Invoices.Tests;

/// <summary>Unit tests, which need no cluster.</summary>
public sealed class HandlerTests
{
    private readonly FakeJobStarter _jobs = new();
    private readonly FakeJob _job = new("billing", "2027-01");

    [Fact]
    public async Task Closing_a_month_starts_its_invoices_and_a_summary()
    {
        await new CloseMonthHandler(_jobs).HandleAsync(new("2027-01", [7, 8]), _job.CreateContext(), default);

        Assert.Equal([new Invoice(7), new Invoice(8), new Summary("2027-01")], _jobs.Jobs.Select(job => job.Payload));
        Assert.Equal("2027-01/summary", Assert.Single(_jobs.Jobs, job => job.IsFollowUp).Id);
    }

    [Fact]
    public async Task The_summary_of_an_incomplete_month_fails()
    {
        await new SummaryHandler(new(_jobs)).HandleAsync(
            new("2027-01"), _job.CreateContext(run: new() { Id = "run", Dead = 1 }), default);

        Assert.Equal("2027-01 is incomplete: 1 dead", _job.PermanentError);
    }

    [Fact]
    public async Task The_summary_waits_for_the_ledger()
    {
        await new SummaryHandler(new(_jobs) { IsLedgerLocked = true }).HandleAsync(new("2027-01"), _job.CreateContext(), default);

        Assert.Equal(TimeSpan.FromMinutes(5), _job.Postponement);
    }

    [Fact]
    public async Task A_payment_cancels_the_reminder()
    {
        var billing = new Billing(_jobs);
        await billing.SendAsync(new Invoice(7));

        await billing.PayAsync(7);

        FakeJob reminder = Assert.Single(_jobs.Jobs);
        Assert.Equal((new Reminder(7), TimeSpan.FromDays(14), "cancelled"), (reminder.Payload, reminder.Delay, reminder.State));
    }
}
