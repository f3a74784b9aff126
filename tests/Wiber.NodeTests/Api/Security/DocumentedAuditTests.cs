using System.Runtime.CompilerServices;
using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.Kafka;
using Wiber.Protocol.Security;

namespace Wiber.NodeTests.Api.Security;

/// <summary>Goal: a node writes the audit log that docs/guides/security.md shows.</summary>
public sealed class DocumentedAuditTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    [Fact]
    public async Task The_log_has_the_lines_of_the_guide()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(node);
        using WiberClient me = await ConnectAsync("me", ApiRole.Admin);
        using WiberClient billing = await ConnectAsync("billing", ApiRole.Write, ["bills"]);

        await Assert.ThrowsAsync<WiberApiException>(() => billing.DeleteTopicAsync("orders"));
        await Assert.ThrowsAsync<WiberApiException>(() => billing.PublishBatchAsync("orders", 0, ["tea"]));
        await me.RevokeTokenAsync("shop");
        var login = new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes($"\0shop\0{node.TeamToken}") };
        await wire.CallAsync<SaslAuthenticateResponse>(SaslAuthenticateRequest.ApiKey, 1, login.Write);

        string[] shown = ReadGuide().Split("## Audit log")[1].Split("```")[1].Trim().Split('\n')[1..];
        Assert.NotEmpty(shown);
        Assert.Equal(shown, node.Log.Lines.Where(shown.Contains));
    }

    private static string ReadGuide([CallerFilePath] string source = "") =>
        File.ReadAllText(Path.Combine(Path.GetDirectoryName(source)!, "../../../../docs/guides/security.md"));

    private async Task<WiberClient> ConnectAsync(string name, ApiRole role, string[]? topics = null)
    {
        string token = await node.AddTokenAsync(name, role, TokenRights.Of(role, topics));
        return new([node.Http.BaseAddress!], new WiberClientOptions { Token = token, CallTimeout = TimeSpan.FromSeconds(60) });
    }
}
