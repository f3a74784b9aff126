using Wiber.Platform.Files;

namespace Wiber.Simulation.Cluster;

/// <summary>A host's member marker. It survives the loss of the data disk, but not a rebuild of the host.</summary>
internal sealed class SimulatedMarker : IMemberMarker
{
    private IReadOnlyDictionary<string, Uri>? _members;

    public bool Exists => _members is not null;

    public IReadOnlyDictionary<string, Uri> ReadMembers() => _members ?? new Dictionary<string, Uri>();

    public void Save(IReadOnlyDictionary<string, Uri> members) => _members = members;
}
