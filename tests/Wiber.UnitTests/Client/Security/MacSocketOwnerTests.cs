using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Wiber.Platform.Security.Accounts;

namespace Wiber.UnitTests.Client.Security;

/// <summary>Goal: only an open socket of the client has an owner. Method: lists in the layout of XNU 11417's headers.</summary>
public sealed class MacSocketOwnerTests
{
    private static readonly IPEndPoint Client = IPEndPoint.Parse("127.0.0.1:50000"), Server = IPEndPoint.Parse("127.0.0.1:9101");

    private static readonly byte[] Header = [24, .. new byte[23]];

    [Theory]
    [InlineData("127.0.0.1", 0u)]
    [InlineData("127.0.0.1", 501u)]
    [InlineData("::1", 0u)]
    public void The_owner_is_that_of_the_clients_end(string address, uint user)
    {
        (IPEndPoint client, IPEndPoint server) = (new(IPAddress.Parse(address), 50_000), new(IPAddress.Parse(address), 9101));
        byte[] list =
        [
            .. Header,
            .. Entry(server, client, 600),
            .. Entry(new IPEndPoint(IPAddress.Parse("0.0.0.1"), client.Port), new IPEndPoint(IPAddress.Parse("0.0.0.1"), server.Port), 601),
            .. Entry(client, new IPEndPoint(server.Address, 9102), 602),
            .. Entry(client, server, user),
            .. Header,
        ];

        Assert.Equal(user, MacSocketOwner.FindUser(list, client, server));
    }

    [Theory]
    [InlineData(166, 1)] // SS_NOFDREF
    [InlineData(148, 0)] // no socket
    [InlineData(148, 112)] // another layout
    [InlineData(3, 0x7F)] // longer than the list
    [InlineData(3, 0xFF)] // a negative length
    public void A_closed_socket_or_an_invalid_record_has_no_owner(int offset, byte value)
    {
        byte[] entry = Entry(Client, Server, user: 0);
        entry[offset] = value;

        Assert.Null(MacSocketOwner.FindUser([.. Header, .. entry, .. Header], Client, Server));
    }

    [Fact]
    public void A_truncated_or_zeroed_list_has_no_owner()
    {
        byte[] list = [.. Header, .. Entry(Client, Server, user: 0)];

        Assert.All(Enumerable.Range(0, list.Length), length => Assert.Null(MacSocketOwner.FindUser(list.AsSpan(0, length), Client, Server)));
        Assert.Null(MacSocketOwner.FindUser(new byte[1024], Client, Server));
    }

    private static byte[] Entry(IPEndPoint local, IPEndPoint remote, uint user)
    {
        bool isVersion4 = local.AddressFamily == AddressFamily.InterNetwork;
        byte[] entry = new byte[472];
        BinaryPrimitives.WriteInt32LittleEndian(entry, entry.Length);
        BinaryPrimitives.WriteUInt16BigEndian(entry.AsSpan(20), (ushort)remote.Port);
        BinaryPrimitives.WriteUInt16BigEndian(entry.AsSpan(22), (ushort)local.Port);
        entry[96] = (byte)(isVersion4 ? 1 : 2);
        remote.Address.GetAddressBytes().CopyTo(entry, isVersion4 ? 112 : 100);
        local.Address.GetAddressBytes().CopyTo(entry, isVersion4 ? 128 : 116);
        entry[148] = 108;
        entry[166] = 2; // SS_ISCONNECTED
        BinaryPrimitives.WriteUInt32LittleEndian(entry.AsSpan(252), user);
        return entry;
    }
}
