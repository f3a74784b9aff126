using System.Text;
using Microsoft.AspNetCore.Http;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Node.Api.Watching;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.UnitTests.Api.Security;

/// <summary>Goal: the record of discarded entries shows a token no more of a topic than the topic itself does.</summary>
public sealed class DiscardedEntryAccessTests
{
    [Theory]
    [InlineData(ApiRole.Read, null, """{"index":5,"term":1,"topic":"bank","messages":2,"id":"iban-7","preview":"secret"}""")]
    [InlineData(ApiRole.Monitor, null, """{"index":5,"term":1,"topic":"bank","messages":2}""")]
    [InlineData(ApiRole.Read, "allow:read:topic:shop", """{"index":5,"term":1}""")]
    public async Task A_token_sees_what_its_rights_allow(ApiRole role, string? rule, string expected)
    {
        var record = new RaftEventRecord(TimeProvider.System, TimeSpan.Zero);
        var entry = new DiscardedEntry { Index = 5, Term = 1, Topic = "bank", Messages = 2, Id = "iban-7", Preview = "secret" };
        record.Add(new RaftEvent { Node = "n1", Kind = "discard", Text = "", Reason = "", Entries = [entry] });
        var token = new TokenEntry("reader", role, default);
        using var body = new MemoryStream();
        var context = new DefaultHttpContext { Response = { Body = body } };
        context.Features.Set(new Grant(rule is null ? token : token with { Rights = new TokenRights([AccessRule.Parse(rule)]) }));

        await new RaftEventsEndpoint(new NodeId("n1"), record).HandleAsync(context);
        await context.Response.CompleteAsync();

        Assert.Contains($"\"entries\":[{expected}]", Encoding.UTF8.GetString(body.ToArray()), StringComparison.Ordinal);
    }
}
