using System.Collections;
using System.Dynamic;
using System.Linq.Expressions;
using System.Management.Automation;
using Microsoft.PowerShell.Commands;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Binds a name that a message lacks to the property of its payload. Dynamic members are not listed, so exports do not change, and a
/// sender's data never binds to the parameters of a cmdlet.
/// </summary>
internal sealed class MessageMetaObject(Expression parameter, WiberMessage message) : DynamicMetaObject(parameter, BindingRestrictions.Empty, message)
{
    public override DynamicMetaObject BindGetMember(GetMemberBinder binder)
    {
        Expression read = Expression.Call(((Func<WiberMessage, string, object?>)Read).Method, Message, Expression.Constant(binder.Name));
        return binder.FallbackGetMember(this, IfPayloadHas(binder.Name, read, binder.FallbackGetMember(this)));
    }

    public override DynamicMetaObject BindSetMember(SetMemberBinder binder, DynamicMetaObject value)
    {
        Expression write = Expression.Call(
            ((Func<WiberMessage, string, object?, object?>)Write).Method,
            Message,
            Expression.Constant(binder.Name),
            Expression.Convert(value.Expression, typeof(object)));
        return binder.FallbackSetMember(this, value, IfPayloadHas(binder.Name, write, binder.FallbackSetMember(this, value)));
    }

    private static bool PayloadHas(WiberMessage message, string name)
    {
        try
        {
            return Argument.Base(message.Payload) switch
            {
                JsonPayload or PSCustomObject => PSObject.AsPSObject(message.Payload).Properties[name] is not null,
                IDictionary table => table.Contains(name),

                // PowerShell gives every object these two, so that one result can be counted like a list.
                InvalidJson invalid when name.ToUpperInvariant() is not ("COUNT" or "LENGTH") =>
                    throw new MethodException($"{message.Topic}[{message.Partition}]@{message.Offset}: {invalid.Rejection}"),
                _ => false,
            };
        }
        catch (MethodException error) when (EngineInternals.CurrentCommand is not (WhereObjectCommand or ForEachObjectCommand))
        {
            // These two cmdlets take every other exception for a null value, and Select-Object takes this one for it.
            throw new InvalidDataException(error.Message, error);
        }
    }

    private Expression Message => Expression.Convert(Expression, typeof(WiberMessage));

    /// <summary>The binder uses the result only if the message has no member of that name.</summary>
    private DynamicMetaObject IfPayloadHas(string name, Expression access, DynamicMetaObject otherwise)
    {
        Expression has = Expression.Call(((Func<WiberMessage, string, bool>)PayloadHas).Method, Message, Expression.Constant(name));
        return new DynamicMetaObject(Expression.Condition(has, access, otherwise.Expression, typeof(object)), otherwise.Restrictions);
    }

    private static object? Read(WiberMessage message, string name) =>
        Argument.Base(message.Payload) is IDictionary table ? table[name] : PSObject.AsPSObject(message.Payload).Properties[name].Value;

    private static object? Write(WiberMessage message, string name, object? value) => Argument.Base(message.Payload) is IDictionary table
        ? table[name] = value
        : PSObject.AsPSObject(message.Payload).Properties[name].Value = value;
}
