using System.CommandLine;
using System.Globalization;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber cert</c>: a private authority and certificates, to start with.</summary>
internal static class CertVerb
{
    private const int DaysMin = 1;
    private const int DaysMax = 3650;
    private const string FolderDefault = "tls";
    private const string AuthorityName = "ca.pem";

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("cert", "Create a certificate authority (CA) and TLS certificates for the nodes.", """
            Creates ca.pem and ca.key, and ID.pem and ID.key for each node, in the directory tls next to cluster.toml. Existing
            files are never overwritten: to renew a certificate, delete its two files and run the command again. Key files are
            readable only by their owner. Do not store ca.key on the nodes, because anyone who has it can impersonate a node. Each
            host needs ca.pem and the two files of each of its nodes. Clients need only ca.pem.
            With --json: {"authority", "made", "kept", "written"}.

            Examples:
              wiber cert                                  also prints the settings to add to cluster.toml
              wiber cert --write                          also adds them to cluster.toml
              wiber cert node n4 --host 10.0.0.4          before `wiber node add n4`
              wiber cert gateway --host dash.example.org  for `wiber gateway --address 0.0.0.0`
            """);
        Option<int> days = DaysOption();
        var write = new Option<bool>("--write") { Description = "Add the [tls] section to cluster.toml." };
        verb.Options.Add(days);
        verb.Options.Add(write);
        verb.Subcommands.Add(CreateNode(runner));
        verb.Subcommands.Add(CreateGateway(runner));
        runner.Bind(verb, context =>
        {
            var run = new Run(context, context.Arguments.GetValue(days));
            foreach (NodeConfig node in run.Config.Nodes)
            {
                run.AddNode(node.Id, HostsOf(node));
            }

            run.Finish(context.Arguments.GetValue(write));
            return Task.FromResult(ExitCode.Done);
        });
        return verb;
    }

    private static Verb CreateNode(CommandRunner runner)
    {
        var verb = new Verb("node", "Create the certificate of one node, even if it is not in cluster.toml yet.", """
            Examples:
              wiber cert node n4 --host 10.0.0.4
              wiber cert node n1 --host n1.example.org --host 10.0.0.1
            """);
        var id = new Argument<string>("ID") { Description = "The node ID." };
        Option<string[]> hosts = HostsOption("A host name or IP address of the node. Default: its host in cluster.toml.");
        Option<int> days = DaysOption();
        verb.Arguments.Add(id);
        verb.Options.Add(hosts);
        verb.Options.Add(days);
        runner.Bind(verb, context =>
        {
            var run = new Run(context, context.Arguments.GetValue(days));
            string node = context.Arguments.GetRequiredValue(id);
            string[] given = context.Arguments.GetValue(hosts) ?? [];
            run.AddNode(node, given.Length > 0 ? given : HostsOf(run.Find(node)));
            run.Finish(isWritten: false);
            return Task.FromResult(ExitCode.Done);
        });
        return verb;
    }

    private static Verb CreateGateway(CommandRunner runner)
    {
        var verb = new Verb("gateway", "Create the certificate that `wiber gateway` uses to serve other machines.", """
            Examples:
              wiber cert gateway --host dash.example.org --host 10.0.0.1
            """);
        Option<string[]> hosts = HostsOption("A host name or IP address that browsers use to reach the gateway.");
        hosts.Required = true;
        Option<int> days = DaysOption();
        verb.Options.Add(hosts);
        verb.Options.Add(days);
        runner.Bind(verb, context =>
        {
            var run = new Run(context, context.Arguments.GetValue(days));
            run.AddServer("gateway", context.Arguments.GetRequiredValue(hosts));
            run.Finish(isWritten: false);
            return Task.FromResult(ExitCode.Done);
        });
        return verb;
    }

    /// <summary>Where cluster.toml says that a node is reached; Kafka clients may be told another name.</summary>
    private static string[] HostsOf(NodeConfig node) =>
        node.KafkaAddress is { } kafka && kafka.Host != node.Host ? [node.Host, kafka.Host] : [node.Host];

    private static Option<string[]> HostsOption(string description) => new("--host")
    {
        Description = $"{description} Can be repeated.",
        HelpName = "HOST",
    };

    private static Option<int> DaysOption()
    {
        Func<System.CommandLine.Parsing.ArgumentResult, long?> parse = NumberRule.Whole("--days", DaysMin, DaysMax);
        return new Option<int>("--days")
        {
            Description = "The validity period of the certificates, in days.",
            HelpName = "DAYS",
            DefaultValueFactory = _ => CertificateMaker.DaysDefault,
            CustomParser = result => (int)(parse(result) ?? CertificateMaker.DaysDefault),
        };
    }

    /// <summary>One call of the verb: what it made, kept and tells.</summary>
    private sealed class Run
    {
        private readonly CommandContext _context;
        private readonly CertificateMaker _maker;
        private readonly int _days;
        private readonly List<string> _made = [];
        private readonly List<string> _kept = [];

        public Run(CommandContext context, int days)
        {
            _context = context;
            _days = days;
            Config = context.LoadConfig();
            string beside = Path.GetDirectoryName(Config.FilePath)!;
            string folder = Config.Tls is { } tls
                ? tls.Directory ?? Path.GetDirectoryName(tls.Authority)!
                : Path.Combine(beside, FolderDefault);
            _maker = CertificateMaker.Open(folder, Config.Name);
            if (_maker.IsNew)
            {
                _made.AddRange([_maker.AuthorityPath, _maker.AuthorityKeyPath]);
                Tell($"created the CA certificate {_maker.AuthorityPath}");
                Tell($"created the CA key {_maker.AuthorityKeyPath}; do not store it on the nodes");
            }
        }

        public ClusterConfig Config { get; }

        /// <exception cref="CommandException">cluster.toml does not name the node.</exception>
        public NodeConfig Find(string node) => Config.FindNode(node) ?? throw new CommandException(
            ExitCode.Usage, $"node {node} is not defined in {Config.FilePath}; specify its host name or address with --host");

        public void AddNode(string id, string[] hosts) => Add(id, hosts, _maker.MakeNode(Config.Name, id, hosts, _days));

        public void AddServer(string name, string[] hosts) => Add(name, hosts, _maker.MakeServer(name, hosts, _days));

        /// <summary>Says what is left to do, or does it.</summary>
        public void Finish(bool isWritten)
        {
            bool isChanged = isWritten && Config.Tls is null;
            if (isChanged)
            {
                ClusterConfigEditor.AddTls(Config.FilePath, $"{FolderDefault}/{AuthorityName}");
                Tell($"added [tls] to {Config.FilePath}; restart all nodes together, because nodes with and without TLS cannot connect");
            }
            else if (Config.Tls is null)
            {
                Tell($"""

                    add the following to {Config.FilePath} (or run `wiber cert --write`), then restart all nodes together:

                    [tls]
                    ca = "{FolderDefault}/{AuthorityName}"
                    """);
            }

            if (_context.IsJson)
            {
                _context.Output.WriteLine(JsonLine.Of(
                    new CertificatesDocument(_maker.AuthorityPath, _made, _kept, isChanged)));
            }

            _maker.Dispose();
        }

        private void Add(string name, string[] hosts, (string Certificate, string Key)? files)
        {
            if (files is not var (certificate, key))
            {
                _kept.Add(name);
                Tell($"kept the existing certificate of {name}");
                return;
            }

            _made.AddRange([certificate, key]);
            Tell(string.Create(
                CultureInfo.InvariantCulture,
                $"created {certificate} and {key} for {name} at {string.Join(", ", hosts)}, valid for {_days} days"));
        }

        private void Tell(string line)
        {
            TextWriter told = _context.IsJson ? _context.Error : _context.Output;
            told.WriteLine(line);
        }
    }
}
