using System.Text.Json.Serialization;
using Wiber.Gateway.Cluster;
using Wiber.Gateway.Conversations;
using Wiber.Gateway.DeadLetters;
using Wiber.Gateway.Importing;
using Wiber.Gateway.Live;
using Wiber.Gateway.Live.Documents;
using Wiber.Gateway.Live.Feeds;
using Wiber.Gateway.Sockets;

namespace Wiber.Gateway;

/// <summary>Reads and writes the gateway's documents without reflection, in the names of the API.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.Never,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(NodeDescription[]))]
[JsonSerializable(typeof(StartAnswer))]
[JsonSerializable(typeof(StopAnswer))]
[JsonSerializable(typeof(NodeActionAnswer))]
[JsonSerializable(typeof(ConversationMessage))]
[JsonSerializable(typeof(ConversationAnswer))]
[JsonSerializable(typeof(HistoryMessage[]))]
[JsonSerializable(typeof(SocketEvent))]
[JsonSerializable(typeof(LiveCommand))]
[JsonSerializable(typeof(StateFrame))]
[JsonSerializable(typeof(HistoryFrame))]
[JsonSerializable(typeof(TopicsFrame))]
[JsonSerializable(typeof(GroupsFrame))]
[JsonSerializable(typeof(GroupView))]
[JsonSerializable(typeof(ScheduleView[]))]
[JsonSerializable(typeof(LagAnswer))]
[JsonSerializable(typeof(JobViewPage))]
[JsonSerializable(typeof(CausesView))]
[JsonSerializable(typeof(ChosenJobs))]
[JsonSerializable(typeof(JobChangeLine))]
[JsonSerializable(typeof(ProblemsFrame))]
[JsonSerializable(typeof(OldestJobResponse))]
[JsonSerializable(typeof(OutputView))]
[JsonSerializable(typeof(ClientsFrame))]
[JsonSerializable(typeof(DeadLetterSummary))]
[JsonSerializable(typeof(DeadLetterPage))]
[JsonSerializable(typeof(LetterChoice))]
[JsonSerializable(typeof(LettersDone))]
[JsonSerializable(typeof(ImportResult))]
[JsonSerializable(typeof(TimeFrame))]
[JsonSerializable(typeof(OrderingFrame))]
[JsonSerializable(typeof(DeliveriesFrame))]
[JsonSerializable(typeof(PeerMessagesFrame))]
[JsonSerializable(typeof(RaftEventsFrame))]
[JsonSerializable(typeof(MessagesFrame))]
[JsonSerializable(typeof(LogFrame))]
[JsonSerializable(typeof(JobLinesFrame))]
[JsonSerializable(typeof(TopicView))]
[JsonSerializable(typeof(string[]))]
[JsonSerializable(typeof(bool[]))]
[JsonSerializable(typeof(NoticeFrame))]
[JsonSerializable(typeof(FailureFrame))]
internal sealed partial class GatewayJsonContext : JsonSerializerContext;
