using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Queues;
using Wiber.Gateway.Hosting;

namespace Wiber.Gateway.Live;

/// <summary><c>GET /live/schedules</c>: the schedules, each with the queue whose jobs it starts.</summary>
internal sealed class SchedulesEndpoint(GatewayContext gateway)
{
    private readonly OwnTopicsCache _owners = new(gateway.Client);

    public async Task HandleAsync(HttpContext context)
    {
        IReadOnlyList<Schedule> schedules = await gateway.Client.GetSchedulesAsync(context.RequestAborted);
        OwnTopics own = await _owners.GetAsync(schedules.Count, context.RequestAborted);
        ScheduleView[] views = [.. schedules.Select(schedule => new ScheduleView(schedule.Json, own.FindQueue(schedule.Topic)))];
        await JsonAnswer.WriteAsync(context, views, GatewayJsonContext.Default.ScheduleViewArray);
    }
}

/// <summary>The queue is null if the schedule publishes to another topic.</summary>
internal sealed record ScheduleView(JsonElement Schedule, string? Queue);
