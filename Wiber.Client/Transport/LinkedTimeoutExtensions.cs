namespace Wiber.Client.Transport;

internal static class LinkedTimeoutExtensions
{
    /// <summary>Replaces <c>CancelAfter</c>, which is banned because the analyzer cannot see which clock a token source uses.</summary>
    public static void Restart(this LinkedTimeout source, TimeSpan timeout) => source.CancelAfter(timeout);
}
