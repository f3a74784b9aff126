using System.Linq.Expressions;
using System.Reflection;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Simulation.StateStore;

/// <summary>
/// Encodes a record or tuple as its constructor parameters and then its other settable properties, and a list as its count and
/// its rows. A type that <see cref="ColumnCodec"/> has methods for uses those instead.
/// </summary>
internal static class RowCodec
{
    private static readonly ParameterExpression Writer = Expression.Parameter(typeof(BinaryWriter));
    private static readonly ParameterExpression Reader = Expression.Parameter(typeof(BinaryReader));

    public static void WriteRow<T>(this BinaryWriter writer, T row) => Compiled<T>.Write(writer, row);

    public static T ReadRow<T>(this BinaryReader reader) => Compiled<T>.Read(reader);

    public static void WriteRows<T>(this BinaryWriter writer, IEnumerable<T> rows)
    {
        List<T> all = [.. rows];
        writer.Write(all.Count);
        all.ForEach(writer.WriteRow);
    }

    public static List<T> ReadRows<T>(this BinaryReader reader)
    {
        var rows = new List<T>();
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            rows.Add(reader.ReadRow<T>());
        }

        return rows;
    }

    private static Expression BuildWrite(Expression value) => value.Type switch
    {
        { IsEnum: true } type => BuildWrite(Expression.Convert(value, type.GetEnumUnderlyingType())),
        { IsPrimitive: true } type => Expression.Call(Writer, Writer.Type.GetMethod(nameof(BinaryWriter.Write), [type])!, value),
        { IsInterface: true } list =>
            Expression.Call(typeof(RowCodec), nameof(WriteRows), list.GenericTypeArguments, Writer, value),
        var type when typeof(ColumnCodec).GetMethod(nameof(ColumnCodec.Write), [Writer.Type, type]) is { } write =>
            Expression.Call(write, Writer, value),
        var type => Expression.Block(ParametersOf(type).Select(each => Expression.PropertyOrField(value, each.Name!))
            .Concat(OtherPropertiesOf(type).Select(each => Expression.Property(value, each)))
            .Select(BuildWrite)),
    };

    private static Expression BuildRead(Type type) => type switch
    {
        { IsEnum: true } => Expression.Convert(BuildRead(type.GetEnumUnderlyingType()), type),
        { IsPrimitive: true } => Expression.Call(Reader, $"Read{type.Name}", null),
        { IsInterface: true } => Expression.Call(typeof(RowCodec), nameof(ReadRows), type.GenericTypeArguments, Reader),
        _ when typeof(ColumnCodec).GetMethods().SingleOrDefault(each => each.IsStatic && each.ReturnType == type) is { } read =>
            Expression.Call(read, Reader),
        _ => Expression.MemberInit(
            Expression.New(type.GetConstructors().Single(), ParametersOf(type).Select(each => BuildRead(each.ParameterType))),
            OtherPropertiesOf(type).Select(each => Expression.Bind(each, BuildRead(each.PropertyType)))),
    };

    private static ParameterInfo[] ParametersOf(Type type) => type.GetConstructors().Single().GetParameters();

    /// <summary>Omits those of a partition, which <see cref="MemoryCompactionCodec"/> encodes.</summary>
    private static IEnumerable<PropertyInfo> OtherPropertiesOf(Type type) => type.GetProperties()
        .Where(each => each.CanWrite && type != typeof(PartitionRow))
        .ExceptBy(ParametersOf(type).Select(each => each.Name), each => each.Name)
        .OrderBy(each => each.MetadataToken);

    /// <summary>Reflection runs once per type, because the store encodes all rows whenever it copies them.</summary>
    private static class Compiled<T>
    {
        private static readonly ParameterExpression Row = Expression.Parameter(typeof(T));

        public static Action<BinaryWriter, T> Write { get; } =
            Expression.Lambda<Action<BinaryWriter, T>>(BuildWrite(Row), Writer, Row).Compile();

        public static Func<BinaryReader, T> Read { get; } =
            Expression.Lambda<Func<BinaryReader, T>>(BuildRead(typeof(T)), Reader).Compile();
    }
}
