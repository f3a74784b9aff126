using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Hosting;

namespace Wiber.NodeTests.Client.Hosting;

public sealed class JobRouterTests
{
    private const string Space = "Wiber.NodeTests.Client.Hosting";

    [Theory]
    [InlineData(typeof(Version1.Sync), $"{Space}.Version1.Sync")]
    [InlineData(typeof(Delete[]), $"{Space}.JobRouterTests.Delete[]")]
    [InlineData(typeof(Dictionary<string, Named>), "System.Collections.Generic.Dictionary<System.String,orders.delete>")]
    [InlineData(typeof(Renamed), $"{Space}.JobRouterTests.Renamed Old {Space}.Old")]
    [InlineData(typeof(Named), "orders.delete")]
    public void A_type_has_its_full_name_unless_it_sets_another(Type type, string names) =>
        Assert.Equal(names, string.Join(' ', JobType.Of(type).Names));

    [Fact]
    public void A_name_cannot_contain_white_space() => Assert.Throws<InvalidOperationException>(() => JobType.Of(typeof(Spaced)));

    [Theory]
    [InlineData(typeof(Version1.Sync), typeof(Version1.Sync), true)]
    [InlineData(typeof(Version1.Sync), typeof(Version2.Sync), false)]
    [InlineData(typeof(Version1.Sync), typeof(JsonElement), false)]
    [InlineData(typeof(Named), typeof(Copy), true)]
    [InlineData(typeof(Named), typeof(Delete), false)]
    [InlineData(typeof(Version1.Invoice), typeof(Version2.Bill), true)]
    [InlineData(typeof(Version2.Bill), typeof(Version1.Invoice), true)]
    [InlineData(typeof(List<Version1.Invoice>), typeof(List<Version2.Bill>), true)]
    [InlineData(typeof(List<Version1.Sync>), typeof(List<Version2.Sync>), false)]
    [InlineData(typeof(Renamed), typeof(AlsoRenamed), false)]
    public void A_job_runs_only_in_a_handler_of_its_name(Type started, Type handled, bool runs) =>
        Assert.Equal(runs, Runs(JobType.Of(started).AddTo("{}").Headers!, handled));

    [Theory]
    [InlineData("Sync", $"{Space}.Version1.Sync, Producer", typeof(Version1.Sync), true)]
    [InlineData("Sync", "Orders.Sync, Producer", typeof(Version1.Sync), false)]
    [InlineData("Old", $"{Space}.Old, App", typeof(Renamed), true)]
    [InlineData("Old", "Orders.Old, App", typeof(Renamed), false)]
    [InlineData("JobRouterTests.Delete", $"{Space}.JobRouterTests+Delete, App", typeof(Delete), true)]
    [InlineData("Version1.Command", $"{Space}.Version1.Command, App", typeof(Version1.Command), true)]
    [InlineData("JobRouterTests.Named", $"{Space}.JobRouterTests+Named, App", typeof(Named), false)]
    [InlineData("orders.delete", $"{Space}.Version1.Sync, App", typeof(Version1.Sync), false)]
    [InlineData("orders.delete", $"{Space}.Version1.Sync, App", typeof(Named), true)]
    [InlineData("Sync[]", $"{Space}.Version1.Sync, App", typeof(Version1.Sync[]), true)]
    [InlineData("List`1[]", $"{Space}.Version1.Sync, App", typeof(Version1.Sync[]), false)]
    [InlineData("HashSet<Sync>", $"{Space}.Version1.Sync, App", typeof(Syncs), true)]
    [InlineData("List<Sync>", $"{Space}.Version1.Sync, App", typeof(List<Version1.Sync>), true)]
    [InlineData("List<Sync>", $"{Space}.Version1.Sync, App", typeof(List<Version2.Sync>), false)]
    [InlineData("List<Sync>", $"{Space}.Version1.Sync, App", typeof(Version1.Sync), false)]
    [InlineData("String", "System.String, System.Private.CoreLib", typeof(string), true)]
    public void A_job_of_release_0_8_reaches_only_the_type_that_was_started(string name, string origin, Type handled, bool runs)
    {
        Dictionary<string, string> headers =
            new() { ["wiber-job-type"] = name.Split('.')[^1], ["wiber-job-type-names"] = name, ["wiber-job-origin"] = origin };

        Assert.Equal(runs, Runs(headers, handled));
    }

    [Theory]
    [InlineData($"{Space}.Version1.Sync", typeof(Version1.Sync), true)]
    [InlineData("Sync", typeof(Version1.Sync), false)]
    [InlineData("orders.delete", typeof(Named), true)]
    [InlineData("Old", typeof(Renamed), true)]
    public void Another_front_end_or_release_0_7_needs_an_exact_name(string name, Type handled, bool runs) =>
        Assert.Equal(runs, Runs(new Dictionary<string, string> { ["wiber-job-type"] = name }, handled));

    private static bool Runs(IReadOnlyDictionary<string, string> headers, Type handled) =>
        new JobRouter([new(JobType.Of(handled), (_, _) => Task.CompletedTask)])
            .Find(new Message { Topic = "q", Partition = 0, Offset = 0, Headers = headers }) is not null;

    private sealed record Delete;

    [JobName("orders.delete")]
    private sealed record Named;

    [JobName("orders.delete")]
    private sealed record Copy;

    [JobName("orders delete")]
    private sealed record Spaced;

    [FormerJobName("Old")]
    private sealed record Renamed;

    [FormerJobName("Old")]
    private sealed record AlsoRenamed;

    [FormerJobName($"HashSet<{Space}.Version1.Sync>")]
    private sealed class Syncs : HashSet<Version1.Sync>;
}
