using System.Collections;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Text;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The values of a handler's <c>$using:</c> expressions, in the form in which remoting passes them to a pipeline. PowerShell reads this
/// table only for an expression that runs in the handler's runspace, so the text of a block need not reveal where it will run.
/// </summary>
internal sealed class UsingValues : Hashtable
{
    /// <summary>The parameter through which a pipeline receives the table.</summary>
    public const string Parameter = "--%";

    /// <summary>The text of each captured expression, and the value of its variable.</summary>
    public List<(string Expression, object? Value)> Captured { get; } = [];

    public override object? this[object key] => ((Func<object?>?)base[key])?.Invoke();

    /// <param name="expression">The expression. Members and indexes, as in <c>$using:table.Name</c>, are read at each use.</param>
    /// <param name="value">The value of its variable.</param>
    public void Capture(UsingExpressionAst expression, object? value)
    {
        string text = expression.Extent.Text;
        Captured.Add((text, value));
        Func<object?> read = () => value;
        if (expression.SubExpression is VariableExpressionAst)
        {
            text = text.ToLowerInvariant();
        }
        else
        {
            // The result is assigned, because output would unroll a collection.
            string members = text[UsingExpressionAst.ExtractUsingVariable(expression).Extent.Text.Length..];
            ScriptBlock reader = Parser.ParseInput($"$args[0].Value = $args[0].Value{members}", out _, out _).GetScriptBlock();
            read = () =>
            {
                var holder = new PSVariable(nameof(value), value);
                reader.Invoke(holder);
                return holder.Value;
            };
        }

        base[Convert.ToBase64String(Encoding.Unicode.GetBytes(text))] = read;
    }
}
