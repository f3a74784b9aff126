using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>Goal: Kafka's ACL requests read and change the same rules that every other protocol enforces.</summary>
public sealed class AclTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    private const sbyte Any = 1;
    private const sbyte Match = 2;
    private const sbyte Literal = 3;
    private const sbyte Prefixed = 4;
    private const sbyte Deny = 2;
    private const sbyte Allow = 3;

    [Fact]
    public async Task A_created_ACL_applies_over_HTTP_until_it_is_deleted()
    {
        string token = await node.AddTokenAsync("ana", ApiRole.Read, TokenRights.Of(ApiRole.Read, ["news.*"]));
        using KafkaWire admin = await ConnectAsync();
        Assert.Equal((false, true), (await MayReadAsync(token, "pay.2026"), await MayReadAsync(token, "news.draft")));

        Assert.Equal(
            [KafkaError.None, KafkaError.None],
            await CreateAsync(admin, Acl("ana", "pay.", Prefixed), Acl("ana", "news.draft", permission: Deny)));
        Assert.Equal((true, false), (await MayReadAsync(token, "pay.2026"), await MayReadAsync(token, "news.draft")));

        DeleteAclsResponse.DeleteAclsMatchingAcl deleted = Assert.Single(await DeleteAsync(admin, "User:ana", "pay.2026"));
        Assert.Equal(("pay.", Prefixed, (short)0), (deleted.ResourceName, deleted.PatternType, deleted.ErrorCode));
        Assert.Equal((false, true), (await MayReadAsync(token, "pay.2026"), await MayReadAsync(token, "news.today")));
    }

    [Fact]
    public async Task A_changed_ACL_applies_to_an_open_connection()
    {
        string longName = new('u', 100);
        string token = await node.AddTokenAsync("eve", ApiRole.Read, TokenRights.Of(ApiRole.Read, ["open.*"]));
        using KafkaWire admin = await ConnectAsync();
        using KafkaWire wire = await KafkaWire.ConnectAsync(node, token);
        var lookup = new MetadataRequest { Topics = [new() { Name = "later" }], AllowAutoTopicCreation = false };
        async Task<KafkaError> LookUpAsync() =>
            (KafkaError)(await wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 12, lookup.Write)).Topics[0].ErrorCode;
        Assert.Equal(KafkaError.TopicAuthorizationFailed, await LookUpAsync());

        Assert.Equal([KafkaError.None, KafkaError.None], await CreateAsync(admin, Acl("eve", "later"), Acl(longName, "later")));

        await TestCluster.WaitUntilAsync(
            async () => await LookUpAsync() == KafkaError.UnknownTopicOrPartition, "the ACL to apply");
    }

    [Theory]
    [InlineData(null, Any, "2 shop.,3 shop-,5 shop-")]
    [InlineData("shop.orders", Match, "2 shop.")]
    [InlineData("shop.orders", Any, "")]
    [InlineData("shop.", Prefixed, "2 shop.")]
    [InlineData("shop.", Literal, "")]
    public async Task The_patterns_of_a_role_are_described_as_ACLs(string? name, sbyte pattern, string expected)
    {
        using KafkaWire admin = await ConnectAsync();

        DescribeAclsResponse response = await DescribeAsync(admin, "User:shop", name, pattern);

        Assert.Equal(expected, string.Join(',', response.Resources.Select(each => $"{each.ResourceType} {each.ResourceName}")));
    }

    [Fact]
    public async Task An_ACL_that_no_rule_can_express_is_rejected_alone()
    {
        using KafkaWire admin = await ConnectAsync();
        CreateAclsRequest.AclCreation fromHost = Acl("bob", "t");
        fromHost.Host = "10.0.0.1";

        KafkaError[] errors = await CreateAsync(
            admin, fromHost, Acl("*", "t"), Acl("no name", "t"), Acl("bob", ""), Acl("bob", "t", Match), Acl("bob", "t"));

        Assert.Equal([.. Enumerable.Repeat(KafkaError.InvalidRequest, 5), KafkaError.None], errors);
        Assert.Single(Assert.Single((await DescribeAsync(admin, "User:bob", null, Any)).Resources).Acls);
        Assert.All(
            await CreateAsync(admin, [.. Enumerable.Range(0, TokenRights.RulesMax).Select(i => Acl("bob", $"t{i}"))]),
            error => Assert.Equal(KafkaError.InvalidRequest, error));
    }

    [Fact]
    public async Task ACLs_cannot_lock_out_an_admin()
    {
        using KafkaWire admin = await ConnectAsync();

        Assert.Equal([KafkaError.InvalidRequest], await CreateAsync(admin, Acl("admin", "*", permission: Deny)));
        Assert.Empty(await DeleteAsync(admin, "User:admin", null));
        Assert.True(await MayReadAsync(node.TokenOf(ApiRole.Admin), "anything"));
    }

    [Fact]
    public async Task Without_tokens_security_is_disabled()
    {
        var open = new SingleNode { HasAllPorts = true };
        await open.InitializeAsync();
        try
        {
            using KafkaWire wire = await KafkaWire.ConnectAsync(open);
            Assert.Equal([KafkaError.SecurityDisabled], await CreateAsync(wire, Acl("bob", "t")));
        }
        finally
        {
            await open.DisposeAsync();
        }
    }

    private static CreateAclsRequest.AclCreation Acl(
        string token, string topic, sbyte pattern = Literal, sbyte permission = Allow) => new()
    {
        ResourceType = (sbyte)ResourceKind.Topic,
        ResourceName = topic,
        ResourcePatternType = pattern,
        Principal = $"User:{token}",
        Host = "*",
        Operation = (sbyte)AccessOperation.Read,
        PermissionType = permission,
    };

    private static async Task<KafkaError[]> CreateAsync(KafkaWire wire, params CreateAclsRequest.AclCreation[] acls)
    {
        var request = new CreateAclsRequest { Creations = acls };
        CreateAclsResponse response = await wire.CallAsync<CreateAclsResponse>(CreateAclsRequest.ApiKey, 3, request.Write);
        return [.. response.Results.Select(each => (KafkaError)each.ErrorCode)];
    }

    private static Task<DescribeAclsResponse> DescribeAsync(KafkaWire wire, string principal, string? name, sbyte pattern) =>
        wire.CallAsync<DescribeAclsResponse>(DescribeAclsRequest.ApiKey, 1, new DescribeAclsRequest
        {
            ResourceTypeFilter = Any, ResourceNameFilter = name, PatternTypeFilter = pattern, PrincipalFilter = principal,
            HostFilter = null, Operation = Any, PermissionType = Any,
        }.Write);

    private static async Task<IReadOnlyList<DeleteAclsResponse.DeleteAclsMatchingAcl>> DeleteAsync(
        KafkaWire wire, string principal, string? name)
    {
        var filter = new DeleteAclsRequest.DeleteAclsFilter
        {
            ResourceTypeFilter = Any, ResourceNameFilter = name, PatternTypeFilter = Match, PrincipalFilter = principal,
            HostFilter = null, Operation = Any, PermissionType = Any,
        };
        var request = new DeleteAclsRequest { Filters = [filter] };
        return (await wire.CallAsync<DeleteAclsResponse>(DeleteAclsRequest.ApiKey, 2, request.Write))
            .FilterResults[0].MatchingAcls;
    }

    private Task<KafkaWire> ConnectAsync() => KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Admin));

    private async Task<bool> MayReadAsync(string token, string topic)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"/v1/topics/{topic}/messages");
        request.Headers.Authorization = new("Bearer", token);
        using HttpResponseMessage response = await node.Http.SendAsync(request);
        return response.StatusCode is not (System.Net.HttpStatusCode.Forbidden or System.Net.HttpStatusCode.Unauthorized);
    }
}
