namespace Wiber.Samples.Shop;

/// <summary>
/// Charges each order once. A message can be redelivered after a crash, so the handler first checks whether the order was charged.
/// This sample records charges in a file; a real service would write a database row in the same transaction as the charge.
/// </summary>
internal sealed class Billing(IConfiguration configuration, ILogger<Billing> logger) : IDisposable
{
    private readonly string _file = configuration["Billing:File"] ?? "charged.txt";
    private readonly SemaphoreSlim _writing = new(1);

    public async Task ChargeAsync(Order order, CancellationToken stop)
    {
        if (order.Amount <= 0)
        {
            throw new InvalidOperationException($"order {order.Id} has nothing to charge");
        }

        await _writing.WaitAsync(stop);
        try
        {
            if (!File.Exists(_file) || !await File.ReadLinesAsync(_file, stop).ContainsAsync(order.Id, cancellationToken: stop))
            {
                await File.AppendAllLinesAsync(_file, [order.Id], stop);
                logger.LogInformation("Charged {Amount} for order {Order}", order.Amount, order.Id);
            }
        }
        finally
        {
            _writing.Release();
        }
    }

    public void Dispose() => _writing.Dispose();
}
