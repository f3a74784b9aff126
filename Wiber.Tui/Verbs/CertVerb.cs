using System.CommandLine;
using Wiber.Admin.Security;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Setup;
using Wiber.Platform;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber cert</c>: a private authority and certificates, to start with.</summary>
internal static class CertVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("cert", "Create a certificate authority (CA) and TLS certificates for the nodes.", """
            Creates ca.pem and ca.key, and ID.pem and ID.key for each node, in the directory tls next to cluster.toml. Existing
            files are never overwritten. Key files are readable only by their owner. Do not store ca.key on the nodes, because anyone
            who has it can impersonate a node. Clients need only ca.pem. For a new cluster on several hosts, use `wiber setup`.
            With --json: {"authority", "made", "kept", "written"}.

            Examples:
              wiber cert                                  also prints the settings to add to cluster.toml
              wiber cert --write                          also adds them to cluster.toml
              wiber cert renew                            renews the node certificates without a restart
              wiber cert node n4 --host 127.0.0.1         before `wiber node add n4` on this machine
              wiber cert gateway --host dash.example.org  for `wiber gateway --address 0.0.0.0`
            """);
        Option<int> days = DaysOption();
        var write = new Option<bool>("--write") { Description = "Add the [tls] section to cluster.toml." };
        verb.AddOptions(days, write);
        verb.Subcommands.Add(CreateNode(runner));
        verb.Subcommands.Add(CreateGateway(runner));
        verb.Subcommands.Add(CreateRenew(runner));
        runner.Bind(verb, context => IssueAsync(context, days, issuer => issuer.IssueForAllNodes(context.Arguments.GetValue(write))));
        return verb;
    }

    public static Option<int> DaysOption()
    {
        Func<System.CommandLine.Parsing.ArgumentResult, long?> parse = NumberRule.Whole("--days", 1, CertificateMaker.DaysMax);
        return new Option<int>("--days")
        {
            Description = "The validity period of the certificates, in days.",
            HelpName = "DAYS",
            DefaultValueFactory = _ => CertificateMaker.DaysDefault,
            CustomParser = result => (int)(parse(result) ?? CertificateMaker.DaysDefault),
        };
    }

    private static Verb CreateNode(CommandRunner runner)
    {
        var verb = new Verb("node", "Create the certificate of one node, even if it is not in cluster.toml yet.", """
            Examples:
              wiber cert node n4 --host 10.0.0.4
              wiber cert node n1 --host n1.example.org --host 10.0.0.1
            """);
        Argument<string> id = verb.AddArgument("ID", "The node ID.");
        Option<string[]> hosts = HostsOption("A host name or IP address of the node. Default: its host in cluster.toml.");
        Option<int> days = DaysOption();
        verb.AddOptions(hosts, days);
        runner.Bind(verb, context => IssueAsync(
            context, days, issuer => issuer.IssueForNode(context.Arguments.GetRequiredValue(id), context.Arguments.GetValue(hosts) ?? [])));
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
        verb.AddOptions(hosts, days);
        runner.Bind(verb, context => IssueAsync(
            context, days, issuer => issuer.IssueForGateway(context.Arguments.GetRequiredValue(hosts))));
        return verb;
    }

    private static Verb CreateRenew(CommandRunner runner)
    {
        var verb = new Verb("renew", "Renew the certificates of the nodes, without a restart.", """
            Run it where ca.key is, with an admin token. The CA signs each node's existing public key again, and the node stores and
            uses the new certificate. If a local node does not respond, its certificate file is renewed instead. The exit code is 1
            if any certificate was not renewed.
            With --json, prints one line per node: {"node", "expiresAt", "file"}. "file" is null if the node confirmed the change.

            Examples:
              wiber cert renew
              wiber cert renew n2 --days 90
            """);
        Argument<string[]> nodes = SetupVerbs.AddNodes(verb);
        Option<int> days = DaysOption();
        verb.Options.Add(days);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = context.LoadConfig();
            using WiberClient client = context.Connect(config);
            using var renewal = new CertificateRenewal(config, client);
            int exitCode = ExitCode.Done;
            foreach (NodeConfig node in SetupVerbs.FindNodes(config, context.Arguments.GetValue(nodes)))
            {
                try
                {
                    RenewedCertificate renewed = await renewal.RenewAsync(
                        node, context.Arguments.GetValue(days), context.CancellationToken);
                    context.Output.WriteLine(context.IsJson ? SetupJson.Of(renewed) : Describe(renewed));
                }
                catch (SetupException error)
                {
                    context.Error.WriteLine($"wiber: {error.Message}");
                    exitCode = ExitCode.Failed;
                }
            }

            return exitCode;
        });
        return verb;
    }

    private static string Describe(RenewedCertificate renewed) => renewed.File is null
        ? $"{renewed.Node} uses a certificate that is valid until {renewed.ExpiresAt:u}"
        : $"{renewed.Node} did not confirm, but its file {renewed.File} is now valid until {renewed.ExpiresAt:u}";

    private static Task<int> IssueAsync(CommandContext context, Option<int> days, Func<CertificateIssuer, IssuedCertificates> issue)
    {
        IssuedCertificates issued = issue(
            new CertificateIssuer(context.LoadConfig(), context.Arguments.GetValue(days), MemberVerbs.ProgressOf(context)));
        if (context.IsJson)
        {
            context.Output.WriteLine(
                JsonLine.Of(new CertificatesDocument(issued.Authority, issued.Created, issued.Kept, issued.EnabledTls)));
        }

        return Task.FromResult(ExitCode.Done);
    }

    private static Option<string[]> HostsOption(string description) => new("--host")
    {
        Description = $"{description} Can be repeated.",
        HelpName = "HOST",
    };
}
