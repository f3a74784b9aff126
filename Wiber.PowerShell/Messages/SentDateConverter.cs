using System.Globalization;
using System.Management.Automation;

namespace Wiber.PowerShell.Messages;

/// <summary>Converts a date or time of a payload to a <see cref="DateTime"/>, as PowerShell converts its text.</summary>
public sealed class SentDateConverter : PSTypeConverter
{
    /// <inheritdoc/>
    public override bool CanConvertFrom(object sourceValue, Type destinationType) =>
        sourceValue is DateTimeOffset or DateOnly or TimeOnly && SentText.Find(sourceValue) is not null;

    /// <inheritdoc/>
    public override object ConvertFrom(
        object sourceValue, Type destinationType, IFormatProvider formatProvider, bool ignoreCase) =>
        DateTime.Parse(SentText.Find(sourceValue)!, CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public override bool CanConvertTo(object sourceValue, Type destinationType) => false;

    /// <inheritdoc/>
    public override object ConvertTo(object sourceValue, Type destinationType, IFormatProvider formatProvider, bool ignoreCase) =>
        throw new NotSupportedException();
}
