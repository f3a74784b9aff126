using Wiber.Client.Security;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.UnitTests.Client.Security;

/// <summary>Goal: rules decide as Kafka's ACLs do, and survive their text form.</summary>
public sealed class TokenRightsTests
{
    [Theory]
    [InlineData("allow:read:topic:shop.*", AccessOperation.Read, "shop.orders", true)]
    [InlineData("allow:read:topic:shop.*", AccessOperation.Read, "shopping", false)]
    [InlineData("allow:read:topic:shop", AccessOperation.Read, "shop.orders", false)]
    [InlineData("allow:read:topic:shop", AccessOperation.Read, "Shop", false)]
    [InlineData("allow:read:group:shop", AccessOperation.Read, "shop", false)]
    [InlineData("allow:read:topic:*", AccessOperation.Write, "shop", false)]
    [InlineData("allow:write:topic:shop", AccessOperation.Describe, "shop", true)]
    [InlineData("allow:alter-configs:topic:shop", AccessOperation.DescribeConfigs, "shop", true)]
    [InlineData("allow:all:topic:* deny:read:topic:shop.*", AccessOperation.Read, "shop.orders", false)]
    [InlineData("allow:all:topic:* deny:read:topic:shop.*", AccessOperation.Describe, "shop.orders", true)]
    [InlineData("allow:all:topic:* deny:read:topic:shop.*", AccessOperation.Read, "bank", true)]
    [InlineData("allow:read:topic:shop deny:all:topic:*", AccessOperation.Describe, "shop", false)]
    [InlineData("", AccessOperation.Describe, "shop", false)]
    internal void An_operation_needs_an_allowing_rule_and_no_denying_one(string rules, AccessOperation operation, string topic, bool isAllowed) =>
        Assert.Equal(isAllowed, TokenRights.Parse(rules).Allows(operation, ResourceKind.Topic, topic));

    [Fact]
    public void A_role_with_patterns_has_nothing_else()
    {
        Assert.Equal(
            "allow:all:topic:shop.* allow:all:topic:mail allow:all:topic:mail.dead allow:all:group:g* allow:all:transactional-id:g*",
            TokenRights.Of(ApiRole.Admin, ["shop.*", "mail"], ["g*"]).ToString());
        Assert.False(TokenRights.Of(ApiRole.Admin, ["*"], ["*"]).IsUnrestricted);
        Assert.False(TokenRights.Parse($"{TokenRights.Of(ApiRole.Admin)} deny:read:topic:pay").IsUnrestricted);
        Assert.True(TokenRights.Of(ApiRole.Admin).IsUnrestricted);
    }

    [Theory]
    [InlineData("a b\t\n", false)]
    [InlineData("*", true)]
    [InlineData("a*", false)]
    [InlineData("100%25:ü\U0001F600", true)]
    public void Any_name_survives_the_text_form(string name, bool isPrefix)
    {
        var rights = new TokenRights([new AccessRule(AccessOperation.Read, ResourceKind.Group, name, isPrefix)]);
        Assert.Matches("^[!-~]+$", rights.ToString());
        Assert.Equal(rights, TokenRights.Parse(rights.ToString()));
    }

    [Theory]
    [InlineData("")]
    [InlineData("*.orders")]
    [InlineData("shop orders")]
    public void An_invalid_topic_pattern_is_rejected(string pattern) =>
        Assert.Throws<FormatException>(() => TokenRights.Of(ApiRole.Read, [pattern]));

    [Fact]
    public void The_token_file_has_the_rules_where_a_released_node_rejects_them()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-rights-");
        try
        {
            string path = Path.Combine(folder.FullName, "tokens");
            var rights = TokenRights.Of(ApiRole.Write, ["shop.*"]);
            TokenFile.Add(path, "plain", ApiRole.Write);
            TokenFile.Add(path, "shop", ApiRole.Write, rights);

            Assert.Equal([TokenRights.Of(ApiRole.Write), rights], TokenFile.Read(path).Select(entry => entry.Rights));

            // A released node accepts exactly three words in a line.
            Assert.Equal(
                [true, false], File.ReadLines(path).Where(line => line[0] != '#').Select(line => line.Split(' ').Length == 3));
            Assert.Throws<SecurityFileException>(() => TokenFile.Add(path, "none", ApiRole.Admin, new TokenRights([])));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
