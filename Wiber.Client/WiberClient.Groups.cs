using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Lists the consumer groups.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    public async Task<IReadOnlyList<GroupSummary>> GetGroupsAsync(CancellationToken cancellationToken = default)
    {
        byte[] answer = await _sender.SendAsync(GetMetadata("/v1/groups"), cancellationToken).ConfigureAwait(false);
        return Read(answer, WiberJsonContext.Default.GroupList).Groups;
    }

    /// <summary>Lists some of the groups whose name contains a text, those in use first.</summary>
    internal async Task<IReadOnlyList<GroupSummary>> FindGroupsAsync(string? contains, int limit, CancellationToken cancellationToken)
    {
        string filter = string.IsNullOrEmpty(contains) ? "" : "&contains=" + Uri.EscapeDataString(contains);
        string path = string.Create(CultureInfo.InvariantCulture, $"/v1/groups?limit={limit}{filter}");
        byte[] response = await _sender.SendAsync(GetMetadata(path), cancellationToken).ConfigureAwait(false);
        return Read(response, WiberJsonContext.Default.GroupList).Groups;
    }

    /// <summary>Describes a consumer group, including its members, offsets and lag.</summary>
    /// <exception cref="WiberApiException">The group does not exist, or no node responded in time.</exception>
    public async Task<GroupDescription> GetGroupAsync(string group, CancellationToken cancellationToken = default)
    {
        byte[] answer = await _sender.SendAsync(GetMetadata(GroupPath(group)), cancellationToken).ConfigureAwait(false);
        return Read(answer, WiberJsonContext.Default.GroupDescription);
    }

    /// <summary>Resets the offsets of a group that has no members, and completes when the change is committed.</summary>
    /// <exception cref="WiberApiException">
    /// The request was rejected (<c>group_active</c> if the group has members) or was not confirmed in time.
    /// </exception>
    public Task<GroupDescription> ResetGroupAsync(string group, GroupReset reset, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            HttpMethod.Post,
            $"{GroupPath(group)}/reset",
            reset,
            WiberJsonContext.Default.GroupReset,
            WiberJsonContext.Default.GroupDescription,
            cancellationToken);

    /// <summary>Deletes a group that has no members, along with its offsets.</summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task DeleteGroupAsync(string group, CancellationToken cancellationToken = default) =>
        DeleteAsync(GroupPath(group), WiberErrorCodes.UnknownGroup, cancellationToken);

    /// <summary>Joins a group. Joining under an existing member name fences the previous holder of that name.</summary>
    /// <exception cref="WiberApiException">
    /// The request was rejected, or was not confirmed in time, in which case it is safe to retry.
    /// </exception>
    public async Task<GroupAssignment> JoinGroupAsync(
        string group, string member, GroupJoin join, CancellationToken cancellationToken = default)
    {
        if (join is { Queue: true })
        {
            RequireQueues();
        }

        return await ChangeAsync(
            HttpMethod.Put,
            MemberPath(group, member),
            join,
            WiberJsonContext.Default.GroupJoin,
            WiberJsonContext.Default.GroupAssignment,
            cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Sends a heartbeat for a member and returns its assignment.</summary>
    /// <param name="group">The group name.</param>
    /// <param name="member">The member name.</param>
    /// <param name="heartbeat">The generation that the member knows, and the partitions that it has released.</param>
    /// <param name="wait">How long the node may wait for the assignment to change before responding.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">
    /// The session has expired (<c>unknown_member</c>), another consumer has taken the name (<c>member_replaced</c>), the
    /// request was otherwise rejected, or no node responded in time.
    /// </exception>
    public async Task<GroupAssignment> HeartbeatAsync(
        string group,
        string member,
        GroupHeartbeat heartbeat,
        TimeSpan wait = default,
        CancellationToken cancellationToken = default)
    {
        string query = string.Create(CultureInfo.InvariantCulture, $"waitMs={(long)wait.TotalMilliseconds}");
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(heartbeat, WiberJsonContext.Default.GroupHeartbeat);
        ApiRequest request = Change(HttpMethod.Post, $"{MemberPath(group, member)}/heartbeat?{query}", body);
        request = request with { Timeout = request.Timeout + wait, AttemptTimeout = request.AttemptTimeout + wait, Wait = wait };
        byte[] answer = await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false);
        return Read(answer, WiberJsonContext.Default.GroupAssignment);
    }

    /// <summary>
    /// Leaves a group. The member's partitions are reassigned immediately. The call also succeeds if the member is not in the
    /// group.
    /// </summary>
    /// <exception cref="WiberApiException">
    /// Another consumer has taken the member name, or the request was not confirmed in time.
    /// </exception>
    public async Task LeaveGroupAsync(
        string group, string member, long joinedAt, CancellationToken cancellationToken = default)
    {
        string path = string.Create(CultureInfo.InvariantCulture, $"{MemberPath(group, member)}?joinedAt={joinedAt}");
        await _sender.SendAsync(Change(HttpMethod.Delete, path, default), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Commits offsets, and returns the partitions for which the commit was rejected or had no effect.</summary>
    /// <exception cref="WiberApiException">
    /// The whole commit was rejected, or was not confirmed in time, in which case it is safe to retry.
    /// </exception>
    public Task<CommitAnswer> CommitAsync(
        string group, GroupCommit commit, CancellationToken cancellationToken = default) => ChangeAsync(
            HttpMethod.Post,
            $"{GroupPath(group)}/commits",
            commit,
            WiberJsonContext.Default.GroupCommit,
            WiberJsonContext.Default.CommitAnswer,
            cancellationToken);

    /// <summary>
    /// Records a group's attempt to process a message, and returns the backoff before the next one. After the last attempt, the
    /// message is dead-lettered and the group moves past it.
    /// </summary>
    /// <exception cref="WiberApiException">
    /// The request was rejected (for example, <c>not_owner</c>) or was not confirmed in time. It is safe to retry if it
    /// specifies the attempt number.
    /// </exception>
    public async Task<AttemptAnswer> CountAttemptAsync(
        string group, GroupAttempt attempt, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(attempt);
        return await ChangeAsync(
            HttpMethod.Post,
            $"{GroupPath(group)}/attempts",
            attempt,
            WiberJsonContext.Default.GroupAttempt,
            WiberJsonContext.Default.AttemptAnswer,
            cancellationToken).ConfigureAwait(false);
    }

    private static string GroupPath(string group)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentException.ThrowIfNullOrEmpty(group);
        return $"/v1/groups/{GroupSegment.Encode(group)}";
    }

    private static string MemberPath(string group, string member)
    {
        ArgumentNullException.ThrowIfNull(member);
        ArgumentException.ThrowIfNullOrEmpty(member);
        return $"{GroupPath(group)}/members/{PathSegment(member, "member")}";
    }

    private async Task<TAnswer> ChangeAsync<TBody, TAnswer>(
        HttpMethod method,
        string path,
        TBody body,
        JsonTypeInfo<TBody> bodyType,
        JsonTypeInfo<TAnswer> answerType,
        CancellationToken cancellationToken)
        where TAnswer : class
    {
        ArgumentNullException.ThrowIfNull(body);
        ApiRequest request = Change(method, path, JsonSerializer.SerializeToUtf8Bytes(body, bodyType));
        return Read(await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false), answerType);
    }
}
