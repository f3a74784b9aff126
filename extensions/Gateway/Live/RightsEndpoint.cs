using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;
using Wiber.Protocol.Security;

namespace Wiber.Gateway.Live;

/// <summary>
/// <c>POST /live/rights</c> returns for each <c>OPERATION:KIND:NAME</c> whether the caller's token allows it, so that the dashboard
/// needs no rules. Without a name, the right on any resource suffices.
/// </summary>
internal sealed class RightsEndpoint(GatewayContext gateway)
{
    public async Task HandleAsync(HttpContext context)
    {
        string[] rights = await JsonAnswer.ReadAsync(context, GatewayJsonContext.Default.StringArray, GatewayLimits.BodyBytesMax);
        await JsonAnswer.WriteAsync(context, Array.ConvertAll(rights, Allows), GatewayJsonContext.Default.BooleanArray);
    }

    private bool Allows(string? right)
    {
        if (right?.Split(':', 3) is not [var operationName, var kindName, var name]
            || !Enum.TryParse(operationName, out AccessOperation operation) || !Enum.IsDefined(operation)
            || !Enum.TryParse(kindName, out ResourceKind kind) || !Enum.IsDefined(kind))
        {
            throw new ProblemException(GatewayProblem.Invalid($"\"{right}\" is not a right such as Write:Topic:orders"));
        }

        // A delayed message has the rights of the topic that it is for.
        return name is "" or PlannedDelivery.WaitingTopic
            ? gateway.Rights.AllowsAny(operation, kind)
            : gateway.Rights.Allows(operation, kind, name);
    }
}
