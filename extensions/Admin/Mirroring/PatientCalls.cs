namespace Wiber.Admin.Mirroring;

/// <summary>Repeats what fails for now, such as while a cluster is restarted, however long that takes.</summary>
/// <param name="who">Who waits then, for the user.</param>
/// <param name="report">Told once of each reason.</param>
internal sealed class PatientCalls(string who, Action<string> report)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <exception cref="WiberApiException">It is refused.</exception>
    public async Task<T> RunAsync<T>(Func<Task<T>> call, CancellationToken cancellationToken)
    {
        string? told = null;
        while (true)
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.IsTransient)
            {
                if (told != error.Code)
                {
                    told = error.Code;
                    report($"{who} is waiting to retry: {error.Detail}");
                }
            }

            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
        }
    }
}
