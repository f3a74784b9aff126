using Wiber.Client.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Platform.Security;

namespace Wiber.UnitTests.Api.Security;

public sealed class ReplacedFileTokenTests
{
    [Fact]
    public void A_password_ends_the_token_in_the_file_of_a_node_that_was_down()
    {
        TokenEntry[] file = [new("shop", ApiRole.Write, ApiToken.Hash("old"))];
        TokenEntry user = TokenChanges.NewUser("shop");
        ScramCredential password = ScramCredential.FromPassword(Enum.GetValues<ScramMechanism>()[0], "new");

        Assert.Single(With(user).Filter(file));
        Assert.Empty(With(PasswordChange.Apply(user, [password])).Filter(file));

        static TokenState With(TokenEntry entry) =>
            new PutToken(entry, IsOverlay: false, LogIndex.Zero).Change(TokenState.Empty, new LogIndex(1)).State;
    }
}
