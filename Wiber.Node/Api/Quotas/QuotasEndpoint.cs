using System.Text.Json.Serialization;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;

namespace Wiber.Node.Api.Quotas;

/// <summary><c>GET /v1/quotas</c>, <c>PATCH /v1/quotas/{name}</c> and <c>POST /v1/quotas/{name}/release</c>.</summary>
internal sealed class QuotasEndpoint(
    MessageBroker broker, Leadership leadership, LogProposer proposer, AdmissionControl admission, DelayedDelivery delays,
    ConnectedClients clients, TokenPeers tokenPeers, TokenChanges tokenChanges, ReadGate gate, TopicChanges topics,
    Authenticator? authenticator = null)
{
    public const string Path = "/v1/quotas";

    private OwnerUsage Usage => admission.Quotas.Usage;

    /// <summary>Any node serves it, even without a majority.</summary>
    public async Task HandleListAsync(HttpContext context)
    {
        RequireTokens();
        gate.RequireState();
        await gate.TryConfirmAsync(context.RequestAborted);
        await RespondAsync(context, owner: null, new PeerTokensRequest(0, WantsState: false));
    }

    public async Task HandleSetAsync(HttpContext context)
    {
        string owner = await FindOwnerAsync(context);
        QuotaChange change = await SmallBody.ReadAsync(
            context.Request, QuotasJsonContext.Default.QuotaChange, Problem.InvalidArgument, SmallBody.LargeBytesMax);
        OwnerCommand[] commands =
        [
            .. (change.Topics ?? []).Select(topic => ToClaim(owner, topic)),
            new SetQuotas(owner, [.. (change.Quotas ?? []).Select(each => ToQuota(each.Key, each.Value))]),
        ];
        proposer.Validate(commands[^1], Caller.Of(context.Request));
        foreach (OwnerCommand command in commands)
        {
            await proposer.ProposeAsync(command, context.Request);
        }

        Audit(context, $"set quotas of {owner}: " + string.Join(", ", (change.Quotas ?? [])
            .Select(each => each.Value is { } max ? $"{each.Key}={max}" : $"{each.Key}=none")
            .Concat((change.Topics ?? []).Select(topic => $"topic {topic}"))));
        await RespondAsync(context, owner, new PeerTokensRequest(broker.AppliedIndex.Value, WantsState: false));
    }

    public async Task HandleReleaseAsync(HttpContext context)
    {
        string owner = await FindOwnerAsync(context);
        QuotaRelease body = await SmallBody.ReadAsync(context.Request, QuotasJsonContext.Default.QuotaRelease, Problem.InvalidArgument);
        OwnedResource[] resources = body.Resources is { Length: > 0 } names
            ? [.. names.Select(name => Parse(name, OwnerRelease.Resources))]
            : throw new ProblemException(Problem.InvalidArgument("specify at least one resource to release"));
        Audit(context, $"releasing {string.Join(", ", resources.Select(OwnedResources.Label))} of {owner}");
        bool disconnects = resources.Contains(OwnedResource.Connections);
        if (disconnects)
        {
            clients.Close(owner);
        }

        NodeTokens[] peers = await AskPeersAsync(
            new PeerTokensRequest(0, WantsState: false) { Disconnects = disconnects ? owner : null }, context.RequestAborted);
        await new OwnerRelease(
            broker, proposer, delays, topics, Caller.Of(context.Request), owner).RunAsync(resources, context.RequestAborted);
        await WriteAsync(context, owner, peers);
    }

    private static OwnedResource Parse(string? name, IReadOnlyList<OwnedResource> allowed) =>
        allowed.Where(each => each.Label() == name).ToArray() is [var found]
            ? found
            : throw new ProblemException(Problem.InvalidArgument(
                $"invalid resource \"{name}\"; expected one of: {string.Join(", ", allowed.Select(OwnedResources.Label))}"));

    private static (OwnedResource, long?) ToQuota(string name, long? max)
    {
        OwnedResource resource = Parse(name, OwnedResources.All);
        return max < SetQuotas.MinimumOf(resource)
            ? throw new ProblemException(
                Problem.InvalidArgument($"the quota {name} must be at least {SetQuotas.MinimumOf(resource)}, not {max}"))
            : (resource, max);
    }

    private ClaimResource ToClaim(string owner, string? topic) =>
        topic is null || !broker.Contains(OwnedResource.Topics, topic)
            ? throw new ProblemException(Problem.UnknownTopic(topic ?? ""))
        : SharedTopicNames.Contains(topic)
            ? throw new ProblemException(Problem.InvalidArgument($"topic \"{topic}\" is used by Wiber itself and has no owner"))
        : new ClaimResource(owner, OwnedResource.Topics, topic, ClaimKind.Transfer);

    private void RequireTokens()
    {
        if (authenticator is null)
        {
            throw new ProblemException(TokenProblems.Disabled());
        }
    }

    private void Audit(HttpContext context, string change) =>
        admission.Audit.Action(change, Caller.Of(context.Request).Grant!.Name);

    /// <summary>Rejects a misspelled name, which would leave the intended token without its quota.</summary>
    private async Task<string> FindOwnerAsync(HttpContext context)
    {
        RequireTokens();
        await leadership.RequireAsync(context.Request);
        await gate.ConfirmAsync(context.RequestAborted);
        string owner = (string)context.Request.RouteValues["name"]!;
        bool isKnown = Usage.ListOwners().Contains(owner)
            || authenticator!.Store.Entries.Any(token => token.Name == owner)
            || broker.Tokens.Revoked.Any(token => token.Name == owner)
            || (await tokenChanges.ListAsync(context.RequestAborted)).Tokens.Any(token => token.Name == owner);
        return isKnown ? owner : throw new ProblemException(TokenProblems.Unknown(AuditLog.Clean(owner)));
    }

    private Task<NodeTokens[]> AskPeersAsync(PeerTokensRequest request, CancellationToken aborted) =>
        tokenPeers.AskAsync(tokenPeers.Members, request with { WantsUsage = true }, aborted);

    private async Task RespondAsync(HttpContext context, string? owner, PeerTokensRequest request) =>
        await WriteAsync(context, owner, await AskPeersAsync(request, context.RequestAborted));

    /// <summary>A quota of a local resource applies to each node, so the highest usage of any node is reported.</summary>
    private Task WriteAsync(HttpContext context, string? owner, NodeTokens[] peers)
    {
        var caller = Caller.Of(context.Request);
        ILookup<string, LimitUsage> remote = peers.SelectMany(peer => peer.Usage ?? []).ToLookup(usage => usage.Owner!);
        IEnumerable<string> owners = owner is null ? Usage.ListOwners().Union(remote.Select(each => each.Key)) : [owner];
        IEnumerable<LimitUsage> rows = owners.Where(name => Authorization.MaySeeOwner(caller.Grant, name))
            .Order(StringComparer.Ordinal)
            .SelectMany(name => OwnedResources.All.Select(resource => Describe(name, resource)).Append(Usage.DescribeOffsets(name)))
            .Where(row => row.Used > 0 || row.Max is not null);
        return context.Response.WriteAsJsonAsync(
            new UsageReport([.. rows], NodeTokens.Unconfirmed(peers)),
            UsageJsonContext.Default.UsageReport,
            cancellationToken: context.RequestAborted);

        LimitUsage Describe(string name, OwnedResource resource) => new()
        {
            Owner = name,
            Resource = resource.Label(),
            Used = remote[name].Where(each => each.Resource == resource.Label()).Select(each => each.Used)
                .Append(Usage.Measure(name, resource)).Max(),
            Max = broker.Owners.FindQuota(name, resource),
            Names = resource != OwnedResource.Topics ? null :
            [
                .. broker.Owners.List(name, resource)
                    .Where(topic => caller.May(ClientAction.DescribeTopic, topic)).Order(StringComparer.Ordinal),
            ],
        };
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(QuotaChange))]
[JsonSerializable(typeof(QuotaRelease))]
internal sealed partial class QuotasJsonContext : JsonSerializerContext;
