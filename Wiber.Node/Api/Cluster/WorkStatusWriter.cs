using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Cluster;

/// <summary>Writes the fields of the status that describe blocked work and nearly reached limits.</summary>
internal sealed class WorkStatusWriter(
    MessageBroker broker, AdmissionControl admission, NodeLimits nodeLimits, FailingWorkers failingWorkers,
    ConsumerWatch consumers, GapRiskWatch gapRisks, DelayedDelivery delays, Func<Caller, ScheduleJsonWriter> createScheduleWriter,
    FailedJobReader failedJobs, Authenticator? authenticator = null)
{
    private const int NamesMax = 20;

    public void Write(Utf8JsonWriter json, Caller caller)
    {
        WriteNearLimits(json, caller);
        if (delays.Late.LateMs is > 0 and var lateMs)
        {
            json.WriteNumber("delaysLateMs"u8, lateMs);
        }

        createScheduleWriter(caller).WriteBlocked(json);
        WriteGroups(json, "overtakenGroups"u8, broker.Groups.ListOvertaken(), caller);
        WriteWorkProblems(json, caller);
        WriteGroups(json, "unattendedQueues"u8, consumers.UnattendedQueues, caller);
        WriteGroups(json, "stuckGroups"u8, consumers.StuckGroups, caller);
        WriteNames(json, "unclaimedTopics"u8, broker.ListUnclaimed().Where(topic => caller.May(ClientAction.DescribeTopic, topic)));
    }

    private void WriteWorkProblems(Utf8JsonWriter json, Caller caller)
    {
        if (new WorkProblemReader(
            broker, failingWorkers, consumers, gapRisks, failedJobs, authenticator, caller).List(NamesMax) is [_, ..] problems)
        {
            json.WritePropertyName("workProblems"u8);
            JsonSerializer.Serialize(json, problems, WiberJsonContext.Default.IReadOnlyListWorkProblem);

            // This list degrades the health check of an older client, which dead jobs must not do.
            WriteNames(json, "failingQueues"u8, problems.Where(each => each.Kind == WorkProblem.FailingJobs).Select(each => each.Name));
        }
    }

    private static void WriteGroups(Utf8JsonWriter json, ReadOnlySpan<byte> field, string[] names, Caller caller) =>
        WriteNames(json, field, names.Where(group => caller.May(ClientAction.DescribeGroup, group)));

    private static void WriteNames(Utf8JsonWriter json, ReadOnlySpan<byte> field, IEnumerable<string> names)
    {
        if (names.Take(NamesMax).ToArray() is [_, ..] shown)
        {
            json.WriteStartArray(field);
            Array.ForEach(shown, json.WriteStringValue);
            json.WriteEndArray();
        }
    }

    private void WriteNearLimits(Utf8JsonWriter json, Caller caller)
    {
        IEnumerable<(string Name, long Used, long Max)> limits = nodeLimits.All
            .Select(each => (each.Name, each.Limit.Used, each.Limit.Max))
            .Concat(admission.Limits.All)
            .Concat(nodeLimits.Files is { } files ? [("open_files", OpenFiles.Count(), files.UsableMax)] : []);
        LimitUsage[] near =
        [
            .. limits.Select(each => new LimitUsage { Resource = each.Name, Used = each.Used, Max = each.Max })
                .Concat(admission.Quotas.Usage.ListQuotas())
                .Where(usage => usage.IsNearMax && Authorization.MaySeeOwner(caller.Grant, usage.Owner)),
        ];
        if (near.Length > 0)
        {
            json.WritePropertyName("nearLimits"u8);
            JsonSerializer.Serialize(json, near, WiberJsonContext.Default.IReadOnlyListLimitUsage);
        }
    }
}
