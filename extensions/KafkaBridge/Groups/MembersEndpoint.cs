using System.Collections.Concurrent;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Kafka.Reading;
using Wiber.Protocol.Api;

namespace Wiber.Kafka.Groups;

/// <summary>Lets consumers of Wiber's client take part in groups of a Kafka cluster, see <see cref="GroupMember"/>.</summary>
internal sealed class MembersEndpoint(KafkaConnection kafka)
{
    private readonly ConcurrentDictionary<(string Group, string Name), GroupMember> _members = new();

    public async Task JoinAsync(HttpContext context, string group, string name)
    {
        GroupJoin wanted = await context.Request.ReadFromJsonAsync(DurationFields.AddTo(WiberJsonContext.Default.GroupJoin), context.RequestAborted)
            ?? throw BridgeProblem.Invalid("the request body must be a JSON object, not null");
        await kafka.RequireAnswerAsync();
        if (_members.TryRemove((group, name), out GroupMember? before))
        {
            await before.LeaveAsync();
        }

        var member = new GroupMember(kafka, group, name, wanted, silent => _members.TryRemove(new((group, name), silent)));
        _members[(group, name)] = member;
        await WriteAsync(context, member.Assignment);
    }

    public async Task HeartbeatAsync(HttpContext context, string group, string name)
    {
        GroupHeartbeat said = await context.Request.ReadFromJsonAsync(WiberJsonContext.Default.GroupHeartbeat, context.RequestAborted)
            ?? throw BridgeProblem.Invalid("the request body must be a JSON object, not null");
        TimeSpan wait = FetchEndpoint.ReadWait(context.Request.Query);
        GroupMember member = Find(group, name, said.JoinedAt);
        await WriteAsync(context, await member.BeatAsync(said, wait, context.RequestAborted));
    }

    public async Task LeaveAsync(HttpContext context, string group, string name)
    {
        if (_members.TryRemove((group, name), out GroupMember? member))
        {
            await member.LeaveAsync();
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    /// <summary>Commits for a member.</summary>
    public Task<CommitAnswer> CommitAsync(string group, GroupCommit commit) =>
        Find(group, commit.Member!, commit.JoinedAt ?? 0).CommitAsync(commit.Offsets);

    /// <summary>The name of the member that the cluster knows by an id; null if it is none of these.</summary>
    public string? FindName(string consumerId) => _members.Values.FirstOrDefault(each => each.ConsumerId == consumerId)?.Name;

    /// <summary>Lets all members leave their groups.</summary>
    public Task CloseAsync() => Task.WhenAll(_members.Values.Select(each => each.LeaveAsync()));

    private static Task WriteAsync(HttpContext context, GroupAssignment assignment) => context.Response.WriteAsJsonAsync(
        assignment, WiberJsonContext.Default.GroupAssignment, cancellationToken: context.RequestAborted);

    private GroupMember Find(string group, string name, long joinedAt) =>
        !_members.TryGetValue((group, name), out GroupMember? member)
            ? throw new BridgeProblem(
                StatusCodes.Status404NotFound, WiberErrorCodes.UnknownMember,
                $"group \"{group}\" has no member \"{name}\"; join the group again")
            : member.JoinedAt == joinedAt
                ? member
                : throw new BridgeProblem(
                    StatusCodes.Status409Conflict, WiberErrorCodes.MemberReplaced,
                    $"this member was fenced: another consumer joined as \"{name}\"; give each consumer its own member name");
}
