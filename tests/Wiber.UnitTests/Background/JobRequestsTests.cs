using Wiber.Node.Background;

namespace Wiber.UnitTests.Background;

public sealed class JobRequestsTests
{
    [Fact]
    public void A_failure_between_two_rounds_is_thrown_in_the_next_round_only()
    {
        var requests = new JobRequests();
        var response = new TaskCompletionSource();
        requests.Start(response.Task);
        Assert.False(requests.IsIdle());

        response.SetException(new FormatException());

        Assert.Throws<FormatException>(() => requests.IsIdle());
        Assert.True(requests.IsIdle());
    }
}
