using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>A node copies its lookups before it answers.</summary>
    private static readonly TimeSpan BackupStartPatience = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Reports <c>ok</c>, <c>failed</c> or <c>removed</c> to every configured node. Failures are ignored: without new reports, the
    /// last one becomes too old, which is a problem too.
    /// </summary>
    internal Task ReportBackupScheduleAsync(string state, CancellationToken cancellationToken)
    {
        ApiRequest request = Change(HttpMethod.Put, $"/v1/backup/schedule?state={state}", default) with { AttemptTimeout = CommandTimeout };
        return Task.WhenAll(_nodes.Select(async node => await _sender.TryAsync(request, node, cancellationToken).ConfigureAwait(false)));
    }

    internal async Task<HttpResponseMessage> OpenBackupAsync(Uri source, string path, CancellationToken cancellationToken)
    {
        ApiRequest request = Get(path, TimeSpan.Zero) with
        {
            LeavesBody = true,
            Timeout = BackupStartPatience,
            AttemptTimeout = BackupStartPatience,
        };
        Attempt attempt = await _sender.TryAsync(request, source, cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return attempt.Response ?? throw attempt.Error ?? NotOfThisApi(null);
    }
}
