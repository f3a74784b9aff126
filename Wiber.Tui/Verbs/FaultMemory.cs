using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Wiber.Client.Configuration;
using Wiber.Protocol.Faults;

namespace Wiber.Tui.Verbs;

/// <summary>Keeps a cluster's faults from one command to the next, because a restart of all nodes erases their copies.</summary>
internal sealed class FaultMemory(ClusterConfig config)
{
    private readonly string _path = Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "wiber-faults",
        Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{config.FilePath} {config.RequiredCluster}"))));

    public FaultRecord Load() =>
        File.Exists(_path) ? JsonSerializer.Deserialize(File.ReadAllBytes(_path), FaultRecordJson.Default.FaultRecord)! : FaultRecord.Empty;

    /// <summary>Replaces the file in one step, because another command may be reading it.</summary>
    public void Save(FaultRecord record)
    {
        string temporary = $"{_path}.{Guid.NewGuid():N}";
        Directory.CreateDirectory(Path.GetDirectoryName(_path)!);
        File.WriteAllBytes(temporary, JsonSerializer.SerializeToUtf8Bytes(record.Merge(Load()), FaultRecordJson.Default.FaultRecord));
        File.Move(temporary, _path, overwrite: true);
    }
}
