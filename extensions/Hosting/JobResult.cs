namespace Wiber.Client.Hosting;

/// <summary>Represents the state of a job, and the value that its handler returned.</summary>
/// <typeparam name="T">The result type.</typeparam>
/// <param name="State">The <see cref="Api.Groups.QueueJob.State"/>, such as <c>running</c>, <c>done</c> or <c>dead</c>.</param>
/// <param name="Value">The result if the job is done; otherwise, the default value.</param>
/// <param name="Error">The last error of a job that is not done, or null.</param>
public sealed record JobResult<T>(string State, T? Value, string? Error);
