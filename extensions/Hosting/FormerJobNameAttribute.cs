namespace Wiber.Client.Hosting;

/// <summary>
/// Declares the names that a job type had before it was renamed, or moved to another declaring type. Its handler receives the
/// jobs with these names, and an instance that knows only a former name can run the new jobs.
/// </summary>
/// <param name="names">The names without a namespace, oldest first, such as <c>Invoice</c> or <c>CreateOrder.Command</c>.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class FormerJobNameAttribute(params string[] names) : Attribute
{
    /// <summary>Gets the former names, oldest first.</summary>
    public IReadOnlyList<string> Names => names;
}
