using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>Three nodes with TLS, tokens and separate folders.</summary>
public sealed class ThreeNodes() : SharedCluster(() => TestCluster.StartAsync());

/// <summary>Three nodes without TLS or tokens, for tests of redirects and of plaintext sockets.</summary>
public sealed class ThreeLocalNodes() : SharedCluster(() => TestCluster.StartAsync(profile: TestProfile.Local));

/// <summary>Three nodes with ports for the line protocol.</summary>
public sealed class ThreeNodesWithLines()
    : SharedCluster(() => TestCluster.StartAsync(hasLinePorts: true, profile: TestProfile.Local));

/// <summary>One node, for what has nothing to do with others.</summary>
public sealed class OneNode() : SharedCluster(() => TestCluster.StartAsync(nodes: 1));

/// <summary>One node with a port for the line protocol.</summary>
public sealed class OneNodeWithLines()
    : SharedCluster(() => TestCluster.StartAsync(nodes: 1, hasLinePorts: true, profile: TestProfile.Local));
