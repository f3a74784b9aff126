namespace Wiber.Client.Hosting;

/// <summary>
/// Sets the name of a job type, which is otherwise its full name. A job runs only in a handler of its type's name, so two
/// services that each have a copy of a type give both copies the same name.
/// </summary>
/// <param name="name">The name, without white space, such as <c>billing.invoice</c>.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class JobNameAttribute(string name) : Attribute
{
    /// <summary>Gets the name.</summary>
    public string Name => name;
}
