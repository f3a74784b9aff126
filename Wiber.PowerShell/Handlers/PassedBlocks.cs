using System.Collections;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Reflection;
using System.Runtime.CompilerServices;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// Replaces the script blocks in a <c>$using:</c> value with unbound copies, which run in the runspace that calls them. The originals
/// would share the session's scopes among all runspaces. Containers are changed in place, because they may also hold shared state.
/// </summary>
/// <param name="caller">The module that registers the handler, or null.</param>
/// <param name="found">Receives the syntax tree of each block.</param>
/// <param name="sharesObjects">Whether the handler receives the objects themselves, and not copies without methods.</param>
internal sealed class PassedBlocks(PSModuleInfo? caller, Action<Ast> found, bool sharesObjects = false)
{
    private readonly Dictionary<object, object> _visited = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns the value, or its replacement if it is itself a script block or function.</summary>
    /// <exception cref="CommandException">A block cannot be replaced.</exception>
    public object? Unbind(object? value, string name)
    {
        object? plain = Argument.Base(value) is PSCustomObject ? value : Argument.Base(value);
        if (plain is null or string or (ValueType and not ITuple))
        {
            return value;
        }

        if (_visited.TryAdd(plain, plain))
        {
            Visit(plain, name);
        }

        return _visited[plain] == plain ? value : _visited[plain];
    }

    private static CommandException Reject(string name, string problem) => CommandException.InvalidArgument(
        $"$using:{name} has a script block that cannot run in the handler's runspace, because {problem}; "
        + "define it or import its module in -InitializationScript",
        "Use -InitializationScript.");

    private void Visit(object value, string name)
    {
        // Add-Member attaches script blocks to any object.
        VisitMembers(PSObject.AsPSObject(value), name);
        switch (value)
        {
            case ScriptBlock block when block.Module is { } module && module.SessionState != caller?.SessionState:
                throw Reject(name, "it is a closure or belongs to a module");
            case ScriptBlock block:
                _visited[value] = HandlerSource.Parse(block, text => text);
                found(block.Ast);
                break;
            case FunctionInfo function:
                _visited[value] = new PSModuleInfo(linkToGlobal: false).SessionState.InvokeProvider.Item
                    .Set($"function:{function.Name}", Unbind(function.ScriptBlock, name))[0].BaseObject;
                break;
            case IDictionary table:
                foreach (object key in Copy(table, table.Keys))
                {
                    Replace(table[key], name, table.IsReadOnly ? null : copy => table[key] = copy);
                }

                break;
            case ICollection items when value.GetType().GetElementType() is not { IsValueType: true }:
                foreach ((object item, int index) in Copy(items, items).Select((each, index) => (each, index)))
                {
                    Replace(item, name, items is IList { IsReadOnly: false } list ? copy => list[index] = copy : null);
                }

                break;
            case IEnumerable items and not ICollection
                when value.GetType().GetInterfaces().Any(each => each.Name == typeof(IReadOnlyCollection<>).Name):
                Array.ForEach([.. items.Cast<object>()], item => Replace(item, name, assign: null));
                break;
            case ITuple tuple:
                for (int index = 0; index < tuple.Length; index++)
                {
                    Replace(tuple[index], name, assign: null);
                }

                break;
            case PSReference reference:
                Replace(reference.Value, name, copy => reference.Value = copy);
                break;
            case PSVariable variable:
                bool isWritable = (variable.Options & (ScopedItemOptions.ReadOnly | ScopedItemOptions.Constant)) == 0;
                Replace(variable.Value, name, isWritable ? copy => variable.Value = copy : null);
                break;
            case not Delegate when value.GetType().Assembly.IsDynamic:
                VisitClass(value, name);
                break;
        }
    }

    /// <summary>Another handler may be changing a synchronized collection.</summary>
    private static object[] Copy(ICollection owner, IEnumerable items)
    {
        lock (owner.IsSynchronized ? owner.SyncRoot : owner)
        {
            return [.. items.Cast<object>()];
        }
    }

    private void VisitMembers(PSObject owner, string name)
    {
        const PSMemberTypes Kinds = PSMemberTypes.NoteProperty | PSMemberTypes.ScriptMethod | PSMemberTypes.ScriptProperty;
        foreach (PSMemberInfo member in owner.Members.Match("*", Kinds).Where(each => each.IsInstance))
        {
            switch (member)
            {
                case PSScriptMethod method:
                    owner.Members.Add(new PSScriptMethod(member.Name, CopyOf(method.Script)));
                    break;
                case PSScriptProperty property:
                    owner.Members.Add(new PSScriptProperty(member.Name, CopyOf(property.GetterScript), CopyOf(property.SetterScript)));
                    break;
                default:
                    Replace(member.Value, name, copy => member.Value = copy);
                    break;
            }
        }

        ScriptBlock? CopyOf(ScriptBlock? block) => (ScriptBlock?)Unbind(block, name);
    }

    private void VisitClass(object instance, string name)
    {
        Type type = instance.GetType();
        foreach (PropertyInfo property in type.GetProperties().Where(each => each.DeclaringType!.Assembly.IsDynamic))
        {
            Replace(property.GetValue(instance), name, copy => property.SetValue(instance, copy));
        }

        if (sharesObjects
            && type.GetMethods().Any(each => each is { IsSpecialName: false, IsStatic: false, DeclaringType.Assembly.IsDynamic: true })
            && !type.CustomAttributes.Any(each => each.AttributeType.Name == "NoRunspaceAffinityAttribute"))
        {
            throw CommandException.InvalidArgument(
                $"the methods of class {type.Name} in $using:{name} would run in this session, where concurrent calls share their "
                + "variables; add [NoRunspaceAffinity()] to the class, or create the object in -InitializationScript",
                "Use -InitializationScript.");
        }
    }

    private void Replace(object? value, string name, Action<object?>? assign)
    {
        if (Unbind(value, name) is var copy && copy != value)
        {
            (assign ?? throw Reject(name, "its collection is not a writable list or dictionary"))(copy);
        }
    }
}
