using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Problems;
using Wiber.Platform.Measuring;

namespace Wiber.Gateway.Hosting;

/// <summary>The memory that the bodies of all requests together may take: each keeps its part until its request ends.</summary>
internal sealed class BodyMemory(RequestDelegate next, ResourceLimit limit)
{
    public async Task InvokeAsync(HttpContext context)
    {
        var held = new HeldBody(limit);
        context.Features.Set(held);
        try
        {
            await next(context);
        }
        finally
        {
            held.Return();
        }
    }
}

/// <summary>What the body of one request takes of the memory for bodies.</summary>
internal sealed class HeldBody(ResourceLimit limit)
{
    private long _bytes;

    /// <summary>Takes memory for so many more bytes.</summary>
    /// <exception cref="ProblemException">There is no more.</exception>
    public void Take(int bytes)
    {
        if (!limit.TryTake(bytes))
        {
            throw new ProblemException(new GatewayProblem(
                StatusCodes.Status503ServiceUnavailable,
                WiberErrorCodes.Overloaded,
                "the gateway has reached its memory limit for request bodies, so nothing was stored; retry shortly"));
        }

        _bytes += bytes;
    }

    public void Return()
    {
        limit.Return(_bytes);
        _bytes = 0;
    }
}
