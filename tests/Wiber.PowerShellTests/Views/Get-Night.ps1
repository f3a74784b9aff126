# Returns the objects of every default table on a good or a bad night, under the command that shows them. No cluster is needed.
param([ValidateSet('good', 'bad')] [string] $Night)

$isBad = $Night -eq 'bad'
$config = $isBad ? '/srv/applications/customer-import/production/cluster.toml' : '/srv/wiber/cluster.toml'

# Local times, so that the transcripts are the same in every time zone.
$two = [datetimeoffset] [datetime] '2026-01-03 02:00:00'
$midnight = [datetimeoffset] [datetime]::Today
$run = 'nightly@2026-01-03T01:00:00Z'
$longError = 'System.Data.SqlClient.SqlException: the login for customer 4711 failed, because the database warehouse is offline'

# Calls the constructor that the cmdlets use.
function New-Output {
    param([string] $Type, [object[]] $Argument)
    $values = [Collections.Generic.List[object]]::new()
    $Argument | ForEach-Object { $values.Add($_.psobject.BaseObject) }
    ("Wiber.PowerShell.$Type" -as [type]).GetConstructors('Instance, NonPublic')[0].Invoke($values.ToArray())
}

# Stands in for a type whose properties only pass values on.
function New-Copy {
    param([string] $Type, [hashtable] $Property)
    $real = ($Type -as [type]) ?? ("Wiber.PowerShell.$Type" -as [type])
    $Property.Keys | Where-Object { -not $real.GetProperty($_) } | ForEach-Object { throw "$Type has no property $_" }
    [pscustomobject] ($Property + @{ PSTypeName = $real.FullName })
}

function New-Node {
    param([string] $Id, [hashtable] $Property)
    [Wiber.PowerShell.Nodes.WiberNode] ($Property + @{ Id = $Id; Uri = "http://${Id}.example.org:9101"; Config = $config })
}

function New-Group {
    param([string] $Name, [int] $Members, [long] $Lag, [hashtable] $Jobs, [switch] $Paused)
    $description = [Wiber.Client.Api.Groups.GroupDescription] @{
        Group      = $Name
        Kind       = $Jobs ? 'queue' : 'wiber'
        State      = $Members ? 'stable' : 'empty'
        Lag        = $Lag
        Paused     = $Paused.IsPresent
        Jobs       = $Jobs ? [Wiber.Client.Api.Groups.QueueJobs] ($Jobs + @{ Policy = $policy }) : $null
        Members    = [Wiber.Client.Api.Groups.GroupMemberDescription[]] @(@($member) * $Members)
        Partitions = [Wiber.Client.Api.Groups.GroupPartition[]] @($partition)
    }
    $group = New-Output Groups.WiberConsumerGroup $description, $config
    if ($Jobs) {
        $group.PSTypeNames.Insert(0, 'Wiber.PowerShell.Groups.WiberConsumerGroup#Queue')
    }

    $group
}

function New-Job {
    param([string] $Id, [string] $State, [string] $Payload, [hashtable] $Property = @{ Since = $two })
    $job = $Property + @{ Queue = 'import'; Topic = 'import'; Offset = 41; Id = $Id; State = $State; Preview = $Payload }
    New-Output Jobs.WiberJob ([Wiber.Client.Api.Groups.QueueJob] $job), $config
}

function New-Topic {
    param([hashtable] $Property)
    $topic = $Property + @{ Acks = 'quorum'; Partitions = [Wiber.Client.Api.PartitionDescription[]] @($range) }
    New-Output Topics.WiberTopic ([Wiber.Client.Api.TopicDescription] $topic), $config
}

function New-Clock {
    param([string] $Node, [string] $State, [long] $OffsetUs)
    $time = @{ Node = $Node; State = $State; Time = $two; OffsetUs = $OffsetUs; BoundUs = 250; DriftPpm = 1.5; Source = 'n1' }
    New-Output Time.WiberTime ([Wiber.Client.Api.NodeTime] $time), $config
}

# The good value or the bad one.
function Select-Night {
    param($Good, $Bad)
    $isBad ? $Bad : $Good
}

$name = Select-Night orders warehouse.inventory.corrections.europe-west
$count = $isBad ? 1234567890L : 2000L
$queue = Select-Night import cleanup.application-server-01
$error1 = Select-Night $null $longError
$payload = Select-Night hello '{"Customer":"Ana Beatriz de Souza","Total":1250.75,"Items":["tea","cups","saucers"]}'
$worker = Select-Night app1/17488 application-server-01.example.org/17488
$policy = [Wiber.Client.Api.Groups.QueuePolicy] @{
    Attempts = 10; PauseMs = 30000; PauseMsMax = 7200000; TimeLimitMs = 3600000; RetentionMs = 604800000; KeepOutput = $true
}
$member = [Wiber.Client.Api.Groups.GroupMemberDescription] @{
    Member = "$name-1"; Client = $worker; Topics = [string[]] $name; PartitionCount = 3
}
$partition = [Wiber.Client.Api.Groups.GroupPartition] @{ Topic = $name; Offset = 0; EndOffset = $count; Lag = $count; Member = "$name-1" }
$range = [Wiber.Client.Api.PartitionDescription] @{ EndOffset = $count; MessageCount = $count }
$up = @{
    State = 'Up'; Term = Select-Night 1 1207; CommitIndex = $count; Lag = 0; Health = 'ok'
    Storage = [Wiber.Client.Api.StorageStatus] @{ DiskBytes = $count * 500; StateBytes = 260KB }
}
$nodes = Select-Night @(New-Node n1 ($up + @{ Role = 'Leader' }); New-Node n2 ($up + @{ Role = 'Follower' })) @(
    New-Node n1 @{ State = 'Down' }
    New-Node n2 ($up + @{ Role = 'Leader' })
    New-Node application-server-03 @{ State = 'Suspended' }
    New-Node n4 @{ State = 'Up'; Role = 'Follower'; Term = 1207; CommitIndex = 12; Lag = 1234567; Health = 'disk_stalled' }
)
$summary = [Wiber.Client.Api.Groups.RunSummary] @{
    Id = $run; Done = Select-Night 2002 1999; Dead = Select-Night 0 3; Died = Select-Night 0 125
    StartedAt = $two; EndedAt = $two.AddSeconds(128)
}
$next = [datetimeoffset] '2026-01-04T01:00:00Z'
$schedule = @{ Name = 'nightly'; Cron = '0 2 * * *'; TimeZone = 'Europe/Berlin'; Topic = 'split'; NextRun = $next }
$message = @{ Timestamp = $two; Partition = 0; Offset = $count; Key = $name; Preview = $payload }
$sent = @{ Topic = $name; Offset = $count; Id = Select-Night order-1 0f8fad5b-d9cb-469f-a165-70867728950e }

[ordered] @{
    'Get-WiberCluster'                          = [Wiber.PowerShell.Cluster.WiberCluster] @{
        Name = Select-Night wiber customer-import-production; State = 'Ready'; Leader = Select-Night n1 n2; Term = $up.Term; UpCount = 2
        Nodes = [Wiber.PowerShell.Nodes.WiberNode[]] $nodes; Config = $config
    }
    'Get-WiberNode'                             = $nodes
    'Test-WiberCluster'                         = Select-Night (
        New-Copy Diagnostics.WiberFinding @{ Severity = 'Ok'; Check = 'Quorum'; Target = 'wiber'; Message = '2 of 2 voters are up' }
    ) @(
        New-Copy Diagnostics.WiberFinding @{
            Severity = 'Error'; Check = 'Process'; Target = 'application-server-03'; Message = "the node of $config is not running"
            RecommendedAction = 'Start it with Start-WiberNode application-server-03'
        }
        New-Copy Diagnostics.WiberFinding @{
            Severity = 'Warning'; Check = 'Jobs'; Target = 'import'; Message = "1 job is dead: rep-stock; latest error: $longError"
            RecommendedAction = 'Fix the cause, then run Get-WiberJob import -State Dead | Restart-WiberJob'
        }
    )
    'New-WiberQueue'                            = New-Output Groups.WiberQueuePolicy $queue, $policy, $config
    'Get-WiberQueue'                            = Select-Night @(
        New-Group import 2 1204 @{ Waiting = 1196; Running = 8; Done = 796 }
        New-Group summary 2 0 @{ Waiting = 1; Postponed = 1; Done = 30 }
    ) @(
        New-Group cleanup.application-server-01 0 3 @{ Waiting = 3 }
        New-Group cleanup.application-server-02 1 3 @{ Waiting = 3 } -Paused
        New-Group import 12 250048 @{ Waiting = 250000; Running = 48; Retrying = 17; Dead = 2000; Done = $count; Failing = $true }
    )
    'Get-WiberJob'                              = Select-Night @(
        New-Job rep-stock running stock @{ Since = $midnight; Progress = 'page 3 of 12' }
        New-Job 4711.0 waiting sales
        New-Job "$run/c1500" done '{"Customer":"c1500"}' @{}
    ) @(
        New-Job rep-stock dead stock @{ Since = $midnight; LastError = "$longError`nat <ScriptBlock>, Import-Row.ps1: line 2" }
        New-Job "$run/c1500" retrying $payload @{ FailedAt = $two; LastError = 'no account' }
        New-Job invoice-for-customer-account-000123 cancelling $payload
        New-Job "$run/summary" postponed '' @{ Since = $two; WaitsFor = $run }
    )
    'Get-WiberJob -State Dead -ByError'         = New-Copy Jobs.WiberJobCause @{
        Jobs = $count; Queue = $queue; LastFailedAt = $two; Text = $error1 ?? 'no account'
    }
    'Get-WiberQueueHistory'                     = [Wiber.Client.Api.Groups.QueueHour] @{ Start = $two; Done = $count; Dead = Select-Night 0 2000 }
    'Get-WiberHandler'                          = 'problems', "queue $queue", "topic $name (billing)" | ForEach-Object {
        New-Copy Handlers.WiberHandler @{ Id = 1; Source = $_; State = 'Running'; Handled = $count; Failures = Select-Night 0 51; LastError = $error1 }
    }
    '(Get-WiberHandler).Output'                 = New-Copy Handlers.WiberHandlerLogEntry @{
        Time = $two; Source = Select-Night rep-stock "$run/c1500"; Text = $error1 ?? 'Rendered stock'
    }
    'New-WiberSchedule'                         = New-Copy Schedules.WiberSchedule ($schedule + @{ NextRuns = 0..2 | ForEach-Object { $next.AddDays($_) } })
    'Get-WiberSchedule'                         = Select-Night (New-Copy Schedules.WiberSchedule ($schedule + @{ LastOutcome = 'Done' })) @(
        New-Copy Schedules.WiberSchedule ($schedule + @{ LastOutcome = 'Dead' })
        New-Copy Schedules.WiberSchedule @{ Name = 'office-hours-cleanup'; Cron = '*/15 8-18 * * MON-FRI'; Topic = $queue; Paused = $true }
    )
    '(Get-WiberSchedule nightly).RecentRuns'    = [Wiber.Client.Api.ScheduleRun] @{ Id = $run; Time = $next.AddDays(-1); State = $summary.State; Run = $summary } |
        Add-Member TimeZone Europe/Berlin -PassThru
    'Wait-WiberJob -Run nightly'                = $summary
    'Get-WiberWorker'                           = New-Copy Setup.WiberWorker @{
        Name = $queue; State = Select-Night running stopped; Account = 'wiber'; Version = '0.7.0'; Command = "pwsh -File $config.ps1"
    }
    'Get-WiberService'                          = New-Copy Setup.WiberService @{
        Id = 'n1'; Service = 'wiber-wiber-n1'; State = Select-Night running stopped; Version = '0.7.0'; Config = $config
    }
    'Get-WiberTopic'                            = @(
        New-Topic @{ Topic = $name; MessageCount = $count; DiskBytes = $count * 500; RetentionMs = 604800000; RetentionBytes = 10GB }
        New-Topic @{ Topic = 'prices'; MessageCount = 12; DiskBytes = 700; CleanupPolicy = 'compact' }
    )
    '(Get-WiberTopic).Partitions'               = $range
    'Send-WiberMessage -PassThru'               = New-Copy Messages.WiberSendResult ($sent + @{ Partition = 0; Duplicate = $isBad })
    'Send-WiberMessage -Delay 2h -PassThru'     = New-Copy Messages.WiberDelayedResult ($sent + @{ DeliverAt = $two })
    'Receive-WiberMessage'                      = New-Copy Messages.WiberMessage ($message + @{ Sender = $worker })
    'Get-WiberMessage wiber.delayed'            = New-Copy Messages.WiberDelayedMessage ($message + @{ DeliverAt = $two; DeliverTo = $name })
    'Receive-WiberMessage -Order Timestamp'     = New-Copy Messages.WiberOrderedMessage ($message + @{
            Sender = 'ana'; ClientTimestamp = $two.AddMinutes(1); CorrectedTimestamp = $two; Late = $isBad
        })
    'Get-WiberRaftEvent'                        = [Wiber.Client.Api.RaftEvent] @{
        TimeMs = $two.ToUnixTimeMilliseconds(); Node = 'n2'; Kind = 'leader'; Text = 'leads in term 2'; Reason = 'no heartbeat from n1; elected by n2, n3'
    }
    '(Get-WiberRaftEvent).Entries'              = [Wiber.Client.Api.DiscardedEntry] @{ Index = 5; Term = 1; Topic = 'chat'; Messages = 1; Preview = 'hello' }
    'Get-WiberDeadLetter'                       = New-Copy Messages.WiberDeadLetter @{
        Offset = 0; Source = "$name[0]@41"; Group = 'billing'; Attempts = 5; Reason = $error1 ?? 'no price'
    }
    'Get-WiberConsumerGroup'                    = New-Group billing 2 (Select-Night 5 $count)
    '(Get-WiberConsumerGroup).Partitions'       = $partition
    '(Get-WiberConsumerGroup).Members'          = $member
    'Get-WiberTransaction'                      = New-Copy Transactions.WiberTransaction @{
        TransactionalId = $name; Age = [timespan] '0:0:42'; Timeout = [timespan] '0:1'; Partitions = @($partition)
    }
    'Get-WiberToken'                            = [Wiber.PowerShell.Tokens.WiberToken] @{
        Name = $queue; Role = 'write'; Source = 'cluster'; ExpiresAt = $two; Rules = [string[]] "write:topic:$name"
    }
    'Get-WiberQuota'                            = New-Copy Tokens.WiberQuota @{ Name = $queue; Resource = 'delayed_messages'; Used = $count; Max = $count }
    'Get-WiberTime'                             = @(New-Clock n1 leading 0; New-Clock n2 following (Select-Night 120 -7200000000))
    'Get-WiberLog'                              = New-Copy Logs.WiberLogLine @{
        Node = 'n1'; Timestamp = $two; Level = Select-Night INF ERR; Text = $error1 ?? 'n1 is the leader in term 1'
    }
    'Optimize-WiberCluster'                     = [Wiber.Client.Lifecycle.NodeReclaim]::new('n1', 'reclaimed', $count * 100, $count * 400, $null)
    'Measure-WiberCluster'                      = New-Copy Diagnostics.WiberMeasurement @{
        MessageCount = 10000; FailureCount = Select-Night 0 120; PayloadBytes = 100; Concurrency = 64; MessagesPerSecond = 14200
        P50Ms = 4; P99Ms = Select-Night 11 9500; MaxMs = Select-Night 20 12000
    }
}
