using Wiber.Testing;
using Wiber.Trials;
using Wiber.Trials.Corruptions;
using Wiber.Trials.Endurance;
using Wiber.Trials.Endurance.Clients;
using Wiber.Trials.KilledSamples;
using Wiber.Trials.Links;
using Wiber.Trials.Transactions;
using Wiber.Trials.Workers;

TestTiming.Default = TestTiming.Product;

return args switch
{
    ["leader-kill", .. var rest] => await LeaderKillTrial.RunAsync(times: Number(rest, 20), messagesPerSecond: 500),
    ["leader-silence", .. var rest] => await LeaderKillTrial.RunAsync(times: Number(rest, 20), messagesPerSecond: 500, suspends: true),
    ["links", .. var rest] when LinksOptions.Parse(rest) is { } options => await LinksTrial.RunAsync(options),
    ["crash-all", .. var rest] => await CrashAllTrial.RunAsync(times: Number(rest, 5)),
    ["restarts", .. var rest] => await RestartsTrial.RunAsync(clusters: Number(rest, 20)),
    ["members", .. var rest] => await MembersTrial.RunAsync(rounds: Number(rest, 3)),
    ["clocks", .. var rest] => await ClocksTrial.RunAsync(times: Number(rest, 20)),
    ["steady", .. var rest] => await SteadyTrial.RunAsync(TimeSpan.FromSeconds(Number(rest, 300)), publishers: 64),
    ["reads", .. var rest] => await ReadsTrial.RunAsync(
        messages: Number([.. rest.Take(1)], 1_000_000), nodes: rest is [_, "1"] ? 1 : 3),
    ["scale", .. var rest] => await ScaleTrial.RunAsync(
        messages: Number([.. rest.Take(1)], 10_000_000), topics: Number([.. rest.Skip(1)], 10_000)),
    ["clients", .. var rest] => await ClientsTrial.RunAsync(clients: Number(rest, 8_180)),
    ["mirror", .. var rest] => await MirrorTrial.RunAsync(
        messages: Number([.. rest.Take(1)], 1_000_000), brokers: rest.ElementAtOrDefault(1)),
    ["mirror-speed", var before, var after, .. var rest] => await MirrorSpeedTrial.RunAsync(before, after, Number(rest, 1_000_000)),
    ["sample", var folder] => await SampleFolder.MakeAsync(folder),
    ["killed-sample", var node, var version, var folder] when int.TryParse(version, out int clusterVersion) =>
        await KilledSampleTrial.RunAsync(node, clusterVersion, folder),
    ["histories", .. var rest] when HistoriesOptions.Parse(rest) is { } options => await HistoriesTrial.RunAsync(options),
    ["endurance", "--check", var folder] => EnduranceReport.Write(folder),
    ["endurance", .. var rest] when EnduranceOptions.Parse(rest) is { } options => await EnduranceTrial.RunAsync(options),
    [ClientProgram.Command, var name, var folder, .. var rest] => await ClientProgram.RunAsync(name, folder, rest),
    ["partitions", .. var rest] when PartitionsOptions.Parse(rest) is { } options => await PartitionsTrial.RunAsync(options),
    ["corruptions", .. var rest] when CorruptionsOptions.Parse(rest) is { } options => await CorruptionsTrial.RunAsync(options),
    ["requests", .. var rest] when RequestsTrial.Parse(rest) is var (options, profile) => await RequestsTrial.RunAsync(options, profile),
    ["workers", .. var rest] when WorkersOptions.Parse(rest) is { } options => await WorkersTrial.RunAsync(options),
    [HostedWorker.Command, var folder, var worker, var mode, var parallel] =>
        await HostedWorker.RunAsync(folder, worker, mode, parallel),
    ["delays", .. var rest] => await DelaysTrial.RunAsync(messages: Number(rest, 1_000)),
    ["test-clusters", .. var rest] => await TestClustersTrial.RunAsync(times: Number(rest, 20)),
    ["fault-tests", .. var rest] => await FaultTestsTrial.RunAsync(rounds: Number(rest, 10)),
    ["starts", .. { Length: > 0 } folders] => await StartsTrial.RunAsync(folders),
    ["upgrade", var before, var after] => await UpgradeTrial.RunAsync(before, after),
    ["archive", .. var rest] => await ArchiveTrial.RunAsync(
        megabytes: Number([.. rest.Take(1)], 20_000), nodes: rest is [_, "1"] ? 1 : 3),
    ["archive-restart", .. var rest] => await ArchiveRestartTrial.RunAsync(megabytes: Number(rest, 10_000)),
    ["partition-reads", .. var rest] => await PartitionReadsTrial.RunAsync(batchMessages: Math.Min(Number(rest, 10), 1_000)),
    ["compaction", .. var rest] => await CompactionTrial.RunAsync(keys: Number(rest, 10_000_000)),
    ["moved-keys", .. var rest] => await MovedKeysTrial.RunAsync(keys: Number(rest, 30_000)),
    ["counter", .. var rest] => await new CounterTrial().RunAsync(rounds: Number(rest, 20)),
    ["transfers", .. var rest] =>
        await TransfersTrial.RunAsync(seconds: Number([.. rest.Take(1)], 120), commitsHalfway: rest is [_, "--tear"]),
    ["transaction-cost", var before, var after, .. var rest] => await TransactionCostTrial.RunAsync(before, after, Number(rest, 5)),
    ["idle", ("all" or "partitions" or "readers" or "groups" or "transactions") and var selection, .. var rest] =>
        await new IdleTrial(nodes: rest is [_, "1"] ? 1 : 3, messages: Number([.. rest.Take(1)], 3_000_000)).RunAsync(selection),
    ["job-cost", var before, var after, .. var rest] => await JobCostTrial.RunAsync(before, after, Number(rest, 1_000_000)),
    ["rate-limit", .. var rest] => await RateLimitTrial.RunAsync(jobs: Number(rest, 5_000)),
    ["rate-limit-cost", .. var rest] => await RateLimitTrial.CompareAsync(jobs: Number(rest, 200_000)),
    ["run-cost", .. var rest] => await RunCostTrial.RunAsync(jobs: Number(rest, 100_000)),
    ["job-rows", .. var rest] => await JobRowsTrial.RunAsync(jobs: Number([.. rest.Take(1)], 1_000_000), states: [.. rest.Skip(1)]),
    ["fair-rate", .. var rest] => await FairRateTrial.RunAsync(seconds: Number(rest, 120)),
    ["latencies"] => await LatenciesTrial.RunAsync(),
    ["full-disk"] => await FullDiskTrial.RunAsync(),
    _ => Usage(),
};

static int Number(string[] rest, int otherwise) =>
    rest is [var text] && int.TryParse(text, out int number) && number > 0 ? number : otherwise;

static int Usage()
{
    Console.Error.WriteLine("""
        Trials against real node processes on this machine. Each prints its figures and exits with 0 only if nothing went wrong.

          leader-kill [TIMES]    500 messages/s, SIGKILL of the leader TIMES times (20): time to the first new acknowledgement
          leader-silence [TIMES] the same with SIGSTOP, which closes no connection
          links [--minutes N] [--rate MBIT] [--delay MS] [--loss PERCENT]
                                 three hosts with TLS on links of MBIT (100) Mbit/s and a round trip of MS (30), saturated for
                                 N (10) minutes: no election, no error, nothing lost, bounded memory (root and iproute2)
          links catch-up [--megabytes N] [--rate MBIT] [--delay MS] [--loss PERCENT]
                                 a wiped follower fetches N (16) MB at MBIT (4) Mbit/s, from the log and then from the archive:
                                 it receives at most 1.2 times as much
          crash-all [TIMES]      full load, SIGKILL of all nodes at once TIMES times (5): everything acknowledged is still there
          restarts [TIMES]       TIMES (20) new clusters, one node killed ten times from its first moments on: it comes back
          members [ROUNDS]       500 messages/s; ROUNDS times (3) 3 -> 5 -> 3 nodes and a wiped disk: how long each takes
          clocks [TIMES]         wall clocks at -3, 0 and +2.5 s, SIGKILL of the leader TIMES times (20): the clocks agree within
                                 their bounds, and no message has an earlier time than the one before it
          steady [SECONDS]       64 publishers without a fault for SECONDS (300): not one election, one order on all nodes
          reads [MESSAGES] [1|3] MESSAGES (1,000,000) of 256 bytes on 1 or 3 nodes (3): how long reads into them take
          histories [SECONDS] [--nodes 3|5] [--seed N] [--reads linearizable|leader|local]
                                 random SIGKILL and SIGSTOP for SECONDS (60): what clients see is linearizable; it is not with
                                 the weaker reads
          histories --check FILE a recorded history once more
          scale [MESSAGES] [TOPICS]
                                 MESSAGES (10,000,000) in TOPICS (10,000): as fast as with a tenth of both, and started in 2 s
          clients [CLIENTS]      memory and processor time of a node with CLIENTS (8,180) connections at rest
          mirror [MESSAGES] [BROKER:PORT,...]
                                 MESSAGES (1,000,000) mirrored through the Kafka protocol to another cluster and on, with kills of
                                 the mirror, of what speaks to Kafka, and of leaders: every one is there once, in order. The other
                                 cluster is Wiber's too, or the one that these brokers belong to
          mirror-speed OLD NEW [MESSAGES]
                                 MESSAGES (1,000,000) mirrored by the programs OLD and NEW in turns, to a Wiber cluster and to its
                                 Kafka port: NEW is not slower
          sample FOLDER          makes a node's folder and a backup with the sample data, for tests/Wiber.ClusterTests/Samples
          killed-sample NODE VERSION FOLDER
                                 records three killed nodes and a backup with unapplied entries, with the program NODE of any
                                 release, whose cluster version is VERSION
          endurance [--minutes N] [--seed N] [--upgrade-from FOLDER] [--out FOLDER] [--lose-job]
                    [--rate MBIT] [--delay MS] [--loss PERCENT]
                                 three hosts with TLS and tokens under every load and event for N (120) minutes: nothing is lost,
                                 no client pauses for 5 s, nothing grows (needs root and iproute2). The links
                                 between nodes have MBIT (100; 0 is unlimited) Mbit/s and a round trip of MS (10)
          endurance --check FOLDER
                                 checks and plots the records of an earlier run
          partitions [--seconds N] [--seed N]
                                 three nodes in network namespaces, cut, cut one way, flapping and lossy for N (60) seconds
                                 (root and iproute2)
          corruptions [--cases N] [--seed N] [--clusters N] [--victims N]
                                 N (1,000) corruptions of one node's files, on N (8) clusters at a time: no wrong response, three
                                 nodes repair it, and a single node repairs or reports it; --victims 3 corrupts two or three nodes
                                 at once, and --victims 2 always two (not on Windows)
          requests [--seconds N] [--seed N] [--first N] [--episodes N] [--plaintext]
                                 generated HTTP and Kafka requests with odd values for N (1,800) seconds, against three nodes with
                                 512 MiB of heap each: no node stops, no internal error, no out-of-memory error
          workers group|queue [--jobs N] [--seed N]
                                 N (10,000) jobs of 1 ms to 30 s on eight workers of all three kinds, while workers are stopped,
                                 killed and added and leaders are killed: no job is lost or out of order (bash 5)
          delays [MESSAGES]      MESSAGES (1,000) that are due 20 ms apart, over a restart of all nodes: each within 100 ms
          fair-rate [SECONDS]    eight producers of both protocols offer five times their token's rate for SECONDS (120): each gets half
                                 of an equal share or more, the total is within 10 % of the quota, and nothing is stored twice
          latencies              clocks agree within 5 ms, a stopped leader exits in 2 s, an isolated one steps down in 5 s, and a
                                 rolling restart pauses publishers for at most 5 s
          test-clusters [TIMES]  clusters of Wiber.Client.Testing, TIMES (20) and one to begin with: each within a second
          fault-tests [ROUNDS]   application tests on a shared cluster, each within 2 s, and verdicts on 10,000 and 100,000 messages
          starts FOLDER ...      builds of the programs, in turns: a cluster's start, its memory, and how long commands take
          upgrade OLD NEW        500 messages/s; the nodes, which run program OLD, are replaced by NEW one by one;
                                 then Kafka clients write and read
          archive [MEGABYTES] [1|3]
                                 MEGABYTES (20,000) through a topic that keeps 100 MB, beside a slow topic and a compacted one:
                                 each of 1 or 3 nodes (3) stays under twice the live data plus four segments (Linux)
          archive-restart [MEGABYTES]
                                 a killed node with MEGABYTES (10,000) in its archive serves reads and writes within 1 s
          partition-reads [BATCH]
                                 a Kafka consumer reads batches of BATCH (10) messages: 100 partitions cost at most twice the CPU
                                 of one, and 4 bytes read per byte delivered (Linux)
          compaction [KEYS]      KEYS (10,000,000) written twice to a compacted topic: memory and CPU time per message are
                                 within 1.5 times those of a tenth of the keys
          moved-keys [KEYS]      tombstones for KEYS (30,000) keys whose values are in other partitions: at least half the rate of
                                 plain keyed writes
          counter [ROUNDS]       ROUNDS (20) times, eight writers increment one key 50 times each while the leader is killed:
                                 the count is exact, and the conditional publishes and reads are linearizable
          transfers [SECONDS] [--tear]
                                 Kafka transactions under kills, pauses and partitions for SECONDS (120): no aborted read, no lost
                                 commit, no torn transaction. With --tear the client has a bug, which the checker must find
          transaction-cost OLD NEW [ROUNDS]
                                 node programs OLD and NEW in turns, ROUNDS (5) times: a transaction of one message costs at most
                                 four plain publishes, and plain producing and fetching are as fast as with OLD
          idle all|partitions|readers|groups|transactions [MESSAGES] [1|3]
                                 CPU time and memory of 1 or 3 nodes (3) with few and with many of each. The 50,000 partitions
                                 receive MESSAGES (3,000,000)
          job-cost OLD NEW [JOBS]
                                 JOBS (1,000,000) empty jobs on node programs OLD and NEW in turns: NEW is within 10 %, a page of
                                 jobs costs the same as with 1,000 waiting, and the state store does not grow as they finish
          rate-limit [JOBS]      four workers run JOBS (5,000) at 100/s, and the leader is killed: no second has over 110 starts,
                                 and the whole takes at most 5 % longer than the limit and the failover require
          rate-limit-cost [JOBS] JOBS (200,000) empty jobs without a rate limit and below one, in turns: the limit costs under 3 %
          job-rows [JOBS [STATE...]]
                                 JOBS (1,000,000) dead, postponed and retrying jobs in turn: memory, a page, a lookup by id and a
                                 new job cost at most twice as much as with 1,000
          run-cost [JOBS]        runs of JOBS (100,000) and of a tenth as many: the time per job and to read the outcome do not grow
          full-disk              a node whose disk is full: it says so, the others go on, and it comes back (root)
        """);
    return 2;
}
