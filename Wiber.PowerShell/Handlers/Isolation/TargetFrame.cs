using System.Net;
using Wiber.Client.Configuration;
using Wiber.Client.Kafka;
using Wiber.PowerShell.Connection;
using Wiber.Protocol.Transport;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>Passes the session's cluster to an isolated process, with its credentials and what the session has discovered.</summary>
internal static class TargetFrame
{
    public static void Write(BinaryWriter writer, ClusterTarget target)
    {
        writer.Write(target.ToString());
        writer.WriteOptional(ClusterCommand.Reveal(target.Token));
        writer.Write(target.Kafka is not null);
        if (target.Kafka is { } kafka)
        {
            writer.WriteList(KafkaBridges.Complete(kafka).Settings, setting =>
            {
                writer.Write(setting.Key);
                writer.Write(setting.Value);
            });
        }

        writer.Write(target.Discovered is not null);
        if (target.Discovered is { } discovered)
        {
            WriteDiscovered(writer, discovered);
        }
    }

    public static ClusterTarget Read(BinaryReader reader)
    {
        ClusterTarget target = ClusterTarget.Read(reader.ReadString(), path => path);
        string? token = reader.ReadOptional();
        if (reader.ReadBoolean())
        {
            KafkaBridges.Set(ReadSettings(reader, target.Kafka!));
        }

        return target with
        {
            Token = token is null ? null : new NetworkCredential("", token).SecurePassword,
            Discovered = reader.ReadBoolean() ? ReadDiscovered(reader) : null,
        };
    }

    private static KafkaPlace ReadSettings(BinaryReader reader, KafkaPlace place) =>
        place with { Settings = reader.ReadList(() => (reader.ReadString(), reader.ReadString())).ToDictionary() };

    private static void WriteDiscovered(BinaryWriter writer, ClusterConfig config)
    {
        writer.Write(config.Name);
        writer.Write(config.DataDirectory);
        writer.WriteList(config.Addresses!, address => writer.Write(address.AbsoluteUri));
        writer.WriteList(config.Nodes, node =>
        {
            writer.Write(node.Id);
            writer.Write(node.Host);
            writer.Write(node.Port);
            writer.Write(node.UsesTls);
            writer.WriteOptional(node.PathPrefix);
        });
        writer.WriteOptional(config.Security.Tokens);
        writer.WriteOptional(config.View?.Id);
        if (config.View is { } view)
        {
            writer.Write(view.Index);
            writer.WriteList(view.Members, member =>
            {
                writer.Write(member.Id);
                writer.Write(member.Address.AbsoluteUri);
            });
        }
    }

    private static ClusterConfig ReadDiscovered(BinaryReader reader) => ClusterAddresses.Create(
        name: reader.ReadString(),
        folder: reader.ReadString(),
        addresses: reader.ReadList(() => new Uri(reader.ReadString())),
        nodes: reader.ReadList(() => new NodeConfig
        {
            Id = reader.ReadString(),
            Host = reader.ReadString(),
            Port = reader.ReadInt32(),
            UsesTls = reader.ReadBoolean(),
            PathPrefix = reader.ReadOptional(),
        }),
        security: new SecurityOptions { Tokens = reader.ReadOptional() },
        view: reader.ReadOptional() is { } id
            ? new ClusterView(id, reader.ReadInt64(), reader.ReadList(() => (reader.ReadString(), new Uri(reader.ReadString()))))
            : null);
}
