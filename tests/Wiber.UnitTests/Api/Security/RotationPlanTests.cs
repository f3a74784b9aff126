using Wiber.Client.Security;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Platform.Security;
using Wiber.Protocol.Api;
using Wiber.Protocol.Security;

namespace Wiber.UnitTests.Api.Security;

/// <summary>Goal: each secret is valid for exactly its grace period. Method: a file's token, a fake clock, and both codecs in each step.</summary>
public sealed class RotationPlanTests
{
    private readonly string[] _secrets = [.. Enumerable.Range(0, 6).Select(_ => ApiToken.Create())];
    private readonly List<TokenEntry> _file = [];
    private TokenState _state = TokenState.Empty;
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch.AddYears(50);
    private LogIndex _index;

    public RotationPlanTests() => _file.Add(TokenEntry.Of("shop", ApiRole.Write, _secrets[0]));

    private IEnumerable<int> Valid => Enumerable.Range(0, _secrets.Length)
        .Where(i => new TokenTable(_state.Merge(_file)).Find(_secrets[i]) is { } entry && !(entry.ExpiresAt <= _now));

    [Fact]
    public void A_later_rotation_shortens_grace_periods_but_never_extends_them()
    {
        Apply(Plan(1, graceHours: 1));
        Assert.Null(Plan(1, graceHours: 1));
        Apply(Plan(2, graceHours: 9));
        Assert.Equal([0, 1, 2], Valid);
        _now = _now.AddHours(1);
        Assert.Equal([1, 2], Valid);

        Apply(Plan(3, graceHours: 0));
        _now = _now.AddDays(-1);
        Assert.Equal([3], Valid);
        Assert.Throws<ProblemException>(() => Plan(0, graceHours: 1));
    }

    [Fact]
    public void New_rights_and_a_revocation_apply_to_all_secrets()
    {
        Apply(Plan(1, graceHours: 1));
        var rights = TokenRights.Of(ApiRole.Read);
        Apply(new PutToken(_state.Find("shop")!.Entry with { Rights = rights, Scram = [] }, IsOverlay: false, _index));
        Assert.Equal([(rights, 0), (rights, 0)], _state.Merge(_file).Select(each => (each.Rights, each.Scram.Count)));

        Apply(new RevokeToken("shop", []));
        Assert.Empty(Valid);
    }

    [Fact]
    public void A_rotation_does_not_undo_a_concurrent_revocation()
    {
        RotateToken? rotation = Plan(1, graceHours: 1);
        Apply(new RevokeToken("shop", [TokenState.HashOf(_file[0])]));
        Apply(rotation, ApplyStatus.TokenConflict);
    }

    [Fact]
    public void An_expired_token_needs_a_new_expiry_and_its_secret_stays_expired()
    {
        _file[0] = _file[0] with { ExpiresAt = _now };
        Assert.Throws<ProblemException>(() => Plan(1, graceHours: 1));
        Apply(Plan(1, graceHours: 1, _now.AddDays(1)));
        Assert.Equal([1], Valid);
    }

    [Fact]
    public void Too_many_secrets_and_an_ambiguous_name_are_rejected()
    {
        for (int i = 1; i <= PreviousSecret.CountMax; i++)
        {
            Apply(Plan(i, graceHours: 1));
        }

        Assert.Throws<ProblemException>(() => Plan(5, graceHours: 1));
        Assert.NotNull(Plan(5, graceHours: 0));
        _file.Add(TokenEntry.Of("shop", ApiRole.Read, ApiToken.Create()));
        Assert.Throws<ProblemException>(() => Plan(5, graceHours: 0));
    }

    [Fact]
    public void An_earlier_secret_serves_for_recovery_only_while_the_file_has_it_or_its_successor()
    {
        Apply(Plan(1, graceHours: 1));
        TokenEntry old = _file[0];
        Assert.True(_state.IsBackedByFile(old, _file));
        Assert.True(_state.IsBackedByFile(old, [old.WithSecret(_secrets[1])]));
        Assert.False(_state.IsBackedByFile(old, [old.WithSecret(_secrets[2])]));
        Assert.False(_state.IsBackedByFile(old, []));
    }

    private RotateToken? Plan(int secret, int graceHours, DateTimeOffset? expiresAt = null) =>
        new RotationPlan(_state, _file, _now).Decide("shop", new TokenRotation(graceHours * 3_600_000, expiresAt, _secrets[secret]));

    private void Apply(TokenCommand? command, ApplyStatus expected = ApplyStatus.TokenChanged)
    {
        Assert.True(BrokerCommand.TryDecode(command!.Encode(), out BrokerCommand? decoded));
        _index = _index.Next;
        (ApplyStatus status, TokenState next) = ((TokenCommand)decoded!).Change(_state, _index);
        Assert.Equal(expected, status);
        _state = TokenCodec.DecodeState(TokenCodec.Encode(next));
    }
}
