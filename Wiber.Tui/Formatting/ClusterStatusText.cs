using Wiber.Client.Configuration;

namespace Wiber.Tui.Formatting;

/// <summary>A cluster's status as lines of text.</summary>
internal static class ClusterStatusText
{
    /// <summary>Everything that is known, a node a line; the leader is marked.</summary>
    public static IEnumerable<string> Full(ClusterStatus status, Palette palette)
    {
        string[] sizes = status.Nodes.Any(node => node.Storage is not null) ? [">live", ">disk", ">reclaimable"] : [];
        var table = new TextTable(["node", "state", "role", ">term", ">commit", ">applied", ">lag", "url", ">pid", .. sizes])
        {
            Optional = [">reclaimable", ">live", ">applied", ">commit", ">pid", ">term"],
        };
        foreach (ClusterNodeStatus node in status.Nodes)
        {
            long?[] bytes = [node.Storage?.LiveBytes, node.Storage?.DiskBytes + node.Storage?.StateBytes, node.Storage?.ReclaimableBytes];
            table.Add(
            [
                Name(node, status),
                State(node),
                RoleOf(node, status),
                Cell.Of(node.Term),
                Cell.Of(node.CommitIndex),
                Cell.Of(node.AppliedIndex),
                Cell.Of(Lag(node, status)),
                Cell.Of(node.Url),
                Cell.Of(node.Pid),
                .. bytes.Take(sizes.Length).Select(Cell.OfBytes),
            ]);
        }

        IEnumerable<string> notes = palette.Wrap([.. VersionLine(status), .. KafkaLine(status), .. Notes(status)]);
        return [Headline(status, palette), .. table.Lines(palette), .. notes];
    }

    /// <summary>Where the nodes are and who leads.</summary>
    public static IEnumerable<string> Short(ClusterStatus status, Palette palette)
    {
        var table = new TextTable("node", "url", ">pid", "role", ">term") { Optional = [">pid"] };
        foreach (ClusterNodeStatus node in status.Nodes)
        {
            Cell role = node.Role is null ? State(node) : RoleOf(node, status);
            table.Add(Name(node, status), Cell.Of(node.Url), Cell.Of(node.Pid), role, Cell.Of(node.Term));
        }

        return table.Lines(palette).Concat(palette.Wrap([.. KafkaLine(status), .. Notes(status)]));
    }

    /// <summary>The cluster's name and its leader in a line.</summary>
    public static string Headline(ClusterStatus status, Palette palette)
    {
        string leader = status.Leader is null
            ? palette.Apply(Tone.Bad, "no leader")
            : $"leader {palette.Apply(Tone.Good, status.Leader)}";
        return $"cluster {palette.Apply(Tone.Strong, status.Cluster ?? "?")}, {leader}"
            + (status.Term is null ? "" : $", term {status.Term}");
    }

    /// <summary>How many committed entries a node has still to apply; null if that is not known.</summary>
    public static long? Lag(ClusterNodeStatus node, ClusterStatus status)
    {
        long? committed = status.Nodes.Max(each => each.CommitIndex);
        return node.AppliedIndex is { } applied && committed is { } end ? Math.Max(0, end - applied) : null;
    }

    /// <summary>Names the nodes only if their versions differ, as they do during a rolling upgrade.</summary>
    private static string[] VersionLine(ClusterStatus status) =>
        status.Nodes.Where(node => node.Version is not null).GroupBy(node => node.Version, node => node.Id).ToArray() switch
        {
            [] => [],
            [var only] => [$"Version: {only.Key}"],
            var versions => [$"Versions: {string.Join(", ", versions.Select(nodes => $"{nodes.Key} ({string.Join(", ", nodes)})"))}"],
        };

    /// <summary>What Kafka clients take as <c>bootstrap.servers</c>.</summary>
    private static string[] KafkaLine(ClusterStatus status) => status.Kafka is null ? [] : [$"Kafka: {status.Kafka}"];

    private static IEnumerable<string> Notes(ClusterStatus status) => status.FindProblems()
        .Concat(status.Nodes
            .Where(node => HealthText.Reason(node.Health) is not null)
            .Select(node => $"{node.Id} is unhealthy: {HealthText.Reason(node.Health)}; run wiber doctor"))
        .Concat(status.Nodes.Select(node => status.DescribeArchive(node.Id)).OfType<string>())
        .Concat(status.Nodes.Where(node => node.CatchUp is not null).Select(node => $"{node.Id} is catching up: {node.CatchUp}"))
        .Concat(status.Nodes
            .Where(node => !node.Configured)
            .Select(node => $"{node.Id} is a member of the cluster but is not in cluster.toml"))
        .Concat(status.Nodes
            .Where(node => node.ConfiguredUrl is not null)
            .Select(node => $"{node.Id} is not at the address that cluster.toml specifies ({node.ConfiguredUrl})"))
        .Concat(status.Nodes
            .Where(node => node.IsolatedFrom is { Count: > 0 })
            .Select(node => $"{node.Id} is isolated from {string.Join(", ", node.IsolatedFrom!)}; run wiber heal {node.Id}"))
        .Concat(status.Nodes
            .Where(node => node.Slowdown is not null)
            .Select(node => $"{node.Id} is slowed ({node.Slowdown}); run wiber heal {node.Id}"))
        .Concat(status.Nodes
            .Where(node => node.ClockSkewMs != 0)
            .Select(node => $"{node.Id} has a skewed clock ({ClockSkew.Describe(node.ClockSkewMs)}); run wiber heal {node.Id}"))
        .Concat(status.Nodes
            .Where(node => node.Id == status.Leader && node.Disk?.FullNode is not null)
            .Select(node => $"producers are rejected because the disk of {node.Disk!.FullNode} is full; run wiber doctor"))
        .Concat(status.Nodes
            .Where(node => node.Disk is { Low: true })
            .Select(node => $"{node.Id} has {node.Disk!.FreeBytes >> 20} MiB free, of which {node.Disk.ReserveBytes >> 20} MiB are reserved"))
        .Concat(status.Nodes
            .Where(node => node is { DiskFull: true, Health: null })
            .Select(node => $"{node.Id} cannot store messages because its disk is full"))
        .Concat(status.Nodes
            .Where(node => node.Member is false)
            .Select(node => status.WasRemoved(node)
                ? $"{node.Id} was removed from the cluster; run wiber stop {node.Id} with this configuration file, "
                    + "then delete the node from the file"
                : $"{node.Id} is not a member of the cluster; run wiber node add {node.Id}"));

    private static Cell RoleOf(ClusterNodeStatus node, ClusterStatus status) =>
        Cell.Of(status.WasRemoved(node) ? "removed" : node.Role);

    private static Cell Name(ClusterNodeStatus node, ClusterStatus status)
    {
        bool isLeader = node.Id is not null && node.Id == status.Leader;
        return new Cell(node.Id is null ? "?" : isLeader ? node.Id + " *" : node.Id, isLeader ? Tone.Good : Tone.Plain);
    }

    private static Cell State(ClusterNodeStatus node) => new(node.State, node.State switch
    {
        "up" => Tone.Good,
        "suspended" => Tone.Warning,
        _ => Tone.Bad,
    });
}

/// <summary>The members of a cluster as lines of text.</summary>
internal static class MembersText
{
    /// <summary>A member a line, the leader marked, and what does not fit together.</summary>
    public static IEnumerable<string> Of(MemberList members, ClusterConfig config, Palette palette)
    {
        var table = new TextTable("node", "role", "url", ">peers", ">match", "active", "disk") { Optional = [">peers", ">match"] };
        foreach (ClusterMember member in members.Nodes)
        {
            bool isLeader = member.Id == members.Leader;
            table.Add(
                new Cell(isLeader ? member.Id + " *" : member.Id, isLeader ? Tone.Good : Tone.Plain),
                new Cell(member.Role, member.Role == "joining" ? Tone.Warning : Tone.Plain),
                Cell.Of(member.Url?.GetLeftPart(UriPartial.Authority)),
                Cell.Of(member.PeerPort),
                Cell.Of(member.MatchIndex),
                Active(member),
                Cell.Of(member.Disk));
        }

        return table.Lines(palette).Concat(palette.Wrap(Notes(members, config)));
    }

    private static Cell Active(ClusterMember member) => member.Active switch
    {
        true => new Cell("yes"),
        false => new Cell("no", Tone.Bad),
        null => Cell.Of(null),
    };

    private static IEnumerable<string> Notes(MemberList members, ClusterConfig config)
    {
        if (members is { Committed: false, Nodes.Count: > 0 })
        {
            yield return "a membership change is not committed yet";
        }

        foreach (ClusterMember member in members.Nodes.Where(member => config.FindNode(member.Id) is null))
        {
            yield return $"{member.Id} is a member of the cluster but is not in cluster.toml";
        }

        foreach (NodeConfig node in config.Nodes.Where(node => members.Nodes.All(member => member.Id != node.Id)))
        {
            yield return $"{node.Id} is in cluster.toml but is not a member; run wiber node add {node.Id}, "
                + "or stop it and delete it from the file if it was removed";
        }
    }
}
