namespace Wiber.Client.Hosting;

/// <summary>
/// Declares the names that a job type had before it was renamed, moved or given a <see cref="JobNameAttribute"/>.
/// Its handler receives the jobs with these names, and an instance that knows only a former name can run the new jobs.
/// </summary>
/// <param name="names">
/// The names, oldest first, such as <c>Shop.CreateOrder.Command</c>. A name without a dot also refers to the type of that name in
/// the same namespace.
/// </param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class FormerJobNameAttribute(params string[] names) : Attribute
{
    /// <summary>Gets the former names, oldest first.</summary>
    public IReadOnlyList<string> Names => names;
}
