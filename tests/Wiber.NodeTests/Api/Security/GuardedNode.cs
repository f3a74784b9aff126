using System.Net.Http.Headers;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Node.Peers;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Security;

/// <summary>
/// A node within this process that wants tokens, and a token of each role; <see cref="SingleNode.Http"/> is an admin's.
/// </summary>
public class GuardedNode : SingleNode
{
    private readonly Dictionary<ApiRole, string> _tokens = [];

    public GuardedNode() => HasAllPorts = true;

    /// <summary>The strongest token of a team: an admin of the topics <c>shop.*</c> and the groups <c>shop-*</c>.</summary>
    public string TeamToken { get; private set; } = "";

    /// <summary>A token of a role.</summary>
    public string TokenOf(ApiRole role) => _tokens[role];

    /// <summary>Adds a token to the token file, and waits until the node accepts it.</summary>
    internal async Task<string> AddTokenAsync(string name, ApiRole role, TokenRights rights)
    {
        string token = TokenFile.Add(Cluster.Security.Tokens!, name, role, rights);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(Get<NodeSecurity>().Tokens!.Find(token) is not null), "the node to read the token file");
        return token;
    }

    private protected override SecurityOptions Protect(string folder)
    {
        string path = Path.Combine(folder, "api-tokens");
        foreach (ApiRole role in Enum.GetValues<ApiRole>())
        {
            _tokens.Add(role, TokenFile.Add(path, TokenFile.NameOf(role), role));
        }

        TeamToken = TokenFile.Add(path, "shop", ApiRole.Admin, TokenRights.Of(ApiRole.Admin, ["shop.*"], ["shop-*"]));
        Http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", _tokens[ApiRole.Admin]);
        return new SecurityOptions { Tokens = path };
    }
}
