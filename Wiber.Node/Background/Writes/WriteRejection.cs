namespace Wiber.Node.Background.Writes;

/// <summary>Why a write is not proposed.</summary>
/// <param name="Code">One of <see cref="WiberErrorCodes"/>.</param>
/// <param name="Detail">The cause and the remedy.</param>
internal sealed record WriteRejection(string Code, string Detail)
{
    public static WriteRejection Invalid(string detail) => new(WiberErrorCodes.InvalidMessage, detail);

    public static WriteRejection NotReady(string detail) => new(WiberErrorCodes.NotReady, detail);
}
