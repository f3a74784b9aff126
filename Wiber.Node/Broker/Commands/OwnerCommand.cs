using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>A command for an owner, which is its first field.</summary>
internal abstract record OwnerCommand(string Owner) : BrokerCommand
{
    private const int OwnerBytesMax = 512;

    public override bool IsValid => FieldWriter.TextBytes(Owner) is > 0 and <= OwnerBytesMax;

    public static OwnerCommand Read(BrokerCommandType type, ref FieldReader reader)
    {
        string owner = reader.ReadText();
        return type switch
        {
            BrokerCommandType.ClaimResource =>
                new ClaimResource(owner, (OwnedResource)reader.ReadByte(), reader.ReadText(), (ClaimKind)reader.ReadByte()),
            BrokerCommandType.SetQuotas => SetQuotas.Read(owner, ref reader),
            _ => new ReleaseTransactions(owner),
        };
    }

    private protected override void Write(ref FieldWriter writer) => writer.Write(Owner);
}

/// <summary>
/// Makes a token the owner of a topic, group or transactional id, if that exists. It is appended together with the command that
/// creates or uses the resource. If an election separates the two, the next use claims it again.
/// <code>
/// text owner, u8 resource, text name, u8 kind
/// </code>
/// </summary>
internal sealed record ClaimResource(string Owner, OwnedResource Resource, string Name, ClaimKind Kind) : OwnerCommand(Owner)
{
    public override bool IsValid =>
        base.IsValid && Enum.IsDefined(Kind) && FieldWriter.TextBytes(Name) <= ushort.MaxValue
        && Resource is OwnedResource.Topics or OwnedResource.Groups or OwnedResource.TransactionalIds;

    public override CommandInfo Info =>
        new(BrokerCommandType.ClaimResource, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: true);

    public static bool Replaces(OwnerRow? current, string owner, ClaimKind kind) => ((ClaimKind?)current?.Value, kind) switch
    {
        (null, _) => true,
        (ClaimKind.Provisional, _) => kind != ClaimKind.Provisional,
        (ClaimKind.Transfer, ClaimKind.Transfer) => current!.Owner != owner,
        (_, ClaimKind.Transfer) or (ClaimKind.Creation or ClaimKind.FirstUse, ClaimKind.Handover) => true,
        _ => false,
    };

    public bool Replaces(OwnerRow? current) => Replaces(current, Owner, Kind);

    private protected override void Write(ref FieldWriter writer)
    {
        base.Write(ref writer);
        writer.Write((byte)Resource);
        writer.Write(Name);
        writer.Write((byte)Kind);
    }
}

/// <summary>The precedence of a claim. The numbers are in the log: never change one.</summary>
internal enum ClaimKind : byte
{
    /// <summary>An admin's claim. It yields to any other, because admins create topics and groups for the teams.</summary>
    Provisional = 0,

    /// <summary>Of a resource that existed before. A release does not delete such a topic: others may use it too.</summary>
    FirstUse = 1,

    /// <summary>Replaces any owner.</summary>
    Transfer = 2,

    Creation = 3,

    /// <summary>
    /// Replaces a creation or a first use. The leader proposes it if that claim is of a team's admin, because the state machine does
    /// not know the rights of all tokens. A release ignores such a resource.
    /// </summary>
    Handover = 4,
}

/// <summary>
/// Sets or removes some quotas of an owner.
/// <code>
/// text owner, i32 count, (u8 resource, i64 maximum or -1 to remove the quota) ...
/// </code>
/// </summary>
internal sealed record SetQuotas(string Owner, IReadOnlyList<(OwnedResource Resource, long? Max)> Quotas) : OwnerCommand(Owner)
{
    public override bool IsValid =>
        base.IsValid && Quotas.Count <= OwnedResources.All.Count
        && Quotas.All(each => Enum.IsDefined(each.Resource) && !(each.Max < MinimumOf(each.Resource)));

    public override CommandInfo Info =>
        new(BrokerCommandType.SetQuotas, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: true);

    /// <summary>At a rate of 0, a throttled client would wait forever.</summary>
    public static long MinimumOf(OwnedResource resource) => resource == OwnedResource.PublishRate ? 1 : 0;

    public static SetQuotas Read(string owner, ref FieldReader reader)
    {
        var quotas = new (OwnedResource, long?)[reader.ReadCount(OwnedResources.All.Count, sizeof(long))];
        for (int i = 0; i < quotas.Length; i++)
        {
            quotas[i] = ((OwnedResource)reader.ReadByte(), reader.ReadInt64() is not -1 and var max ? max : null);
        }

        return new SetQuotas(owner, quotas);
    }

    private protected override void Write(ref FieldWriter writer)
    {
        base.Write(ref writer);
        writer.Write(Quotas.Count);
        foreach ((OwnedResource resource, long? max) in Quotas)
        {
            writer.Write((byte)resource);
            writer.Write(max ?? -1);
        }
    }
}

/// <summary>Aborts the transactions of an owner, and removes its transactional ids.</summary>
internal sealed record ReleaseTransactions(string Owner) : OwnerCommand(Owner)
{
    public override CommandInfo Info =>
        new(BrokerCommandType.ReleaseTransactions, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: true);
}
