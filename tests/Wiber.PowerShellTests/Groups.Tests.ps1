# Consumer groups: members share the partitions, the group goes on where it was, and commits only what was worked on.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'A member' {
    It 'ends when the group has nothing before it, and the group goes on there' {
        1..5 | Send-WiberMessage tasks
        (Receive-Committed tasks -Group workers).Payload | Should -Be (1..5)
        Receive-Committed tasks -Group workers | Should -BeNullOrEmpty
        6..7 | Send-WiberMessage tasks
        (Receive-Committed tasks -Group workers).Payload | Should -Be 6, 7
    }

    It 'takes no more than -MaxMessages, and the group does not get them again' {
        1..10 | Send-WiberMessage some
        (Receive-Committed some -Group takers -MaxMessages 3).Payload | Should -Be 1, 2, 3
        (Receive-Committed some -Group takers -MaxMessages 3).Payload | Should -Be 4, 5, 6
        (Get-WiberConsumerGroup takers).Lag | Should -Be 4
    }

    It 'counts what Select-Object -First took as done' {
        1..4 | Send-WiberMessage picked
        $taken = @()
        Receive-WiberMessage picked -Group pickers | Select-Object -First 2 | ForEach-Object { $taken += $_.Payload }
        $taken | Should -Be 1, 2
        (Receive-Committed picked -Group pickers).Payload | Should -Be 3, 4
    }

    It 'gets a message again at which the pipeline failed' {
        1..3 | Send-WiberMessage fragile
        {
            Receive-WiberMessage fragile -Group careful | ForEach-Object {
                if ($_.Payload -eq '2') {
                    throw 'cannot do that'
                }
            }
        } | Should -Throw 'cannot do that'
        (Receive-Committed fragile -Group careful).Payload | Should -Be 2, 3
    }

    It 'gets a message again at which <Name> failed' -ForEach @(
        @{ Name = 'a cmdlet'; Topic = 'fragile-cmdlet' }
        @{ Name = 'an advanced function'; Topic = 'fragile-function' }
    ) {
        function Stop-Here {
            [CmdletBinding()] param([Parameter(ValueFromPipeline)] $InputObject)
            process {
                $PSCmdlet.ThrowTerminatingError([System.Management.Automation.ErrorRecord]::new([InvalidOperationException]::new('no'), 'No', 'InvalidOperation', $null))
            }
        }

        1..2 | Send-WiberMessage $Topic
        $pipeline = if ($Name -eq 'a cmdlet') {
            { Receive-WiberMessage $Topic -Group careful | Set-Content /no/such/folder/x -ErrorAction Stop }
        }
        else {
            { Receive-WiberMessage $Topic -Group careful | Stop-Here }
        }
        $pipeline | Should -Throw
        (Receive-Committed $Topic -Group careful).Payload | Should -Be 1, 2
    }

    # More than once: which command hears first that the user stops is a matter of chance.
    It 'gets a message again at which it was stopped (<_>)' -ForEach (1..8) {
        $topic = "stopped$_"
        1..3 | Send-WiberMessage $topic
        $worker = Start-Pipeline $cluster.Config "Receive-WiberMessage $topic -Group halting$_ -Wait | ForEach-Object { `$_.Payload; if (`$_.Payload -eq '2') { Start-Sleep 60 } }"
        Wait-Until { $worker.Output.Count -ge 2 } 'the second message'
        Stop-Pipeline $worker | Should -BeLessThan (Get-TimeLimit 10000)
        (Receive-Committed $topic -Group "halting$_").Payload | Should -Be 2, 3
    }

    It 'ends where the last message was deleted' {
        1..3 | Send-WiberMessage shortened
        Remove-WiberMessage shortened 2 -Confirm:$false
        (Receive-Committed shortened -Group short).Payload | Should -Be 1, 2
        Receive-Committed shortened -Group short | Should -BeNullOrEmpty
        (Get-WiberConsumerGroup short).Lag | Should -Be 0
    }

    It 'ends at once with -ManualCommit from the latest message on' {
        1..3 | Send-WiberMessage tail
        Receive-WiberMessage tail -Group tailing -From Latest -ManualCommit | Should -BeNullOrEmpty
    }

    It 'does not commit what is refused where the pipeline sends it' {
        New-WiberTopic small -MessageBytesMax 3 | Out-Null
        'one', 'far too long', 'two' | Send-WiberMessage strict-source
        try { Receive-WiberMessage strict-source -Group strict | Send-WiberMessage small -ErrorAction SilentlyContinue }
        catch { $_.FullyQualifiedErrorId | Should -BeLike 'NotCommitted,*' }
        (Receive-Committed strict-source -Group strict).Payload | Should -Contain 'far too long'
    }

    It 'does not commit a rejected send with a repeated or later manual commit' {
        New-WiberTopic tiny -MessageBytesMax 3 | Out-Null
        'one', 'far too long', 'two' | Send-WiberMessage manual-source
        Receive-WiberMessage manual-source -Group manual-copy -ManualCommit |
            ForEach-Object { $message = $_; $_.Payload; foreach ($try in 1, 2) { try { $message.Commit() } catch { Write-Verbose "$_" } } } |
            Send-WiberMessage tiny -ErrorAction Ignore
        (Receive-Committed manual-source -Group manual-copy).Payload | Should -Be 'far too long', 'two'
    }

    It 'does not commit a message whose rejected send was abandoned by continue, with -ErrorAction <_>' -ForEach Continue, Stop {
        $action = $_
        New-WiberTopic "abandoned-$action" -MessageBytesMax 3 | Out-Null
        Send-WiberMessage "source-$action" 'far too long'
        $failure = {
            Receive-WiberMessage "source-$action" -Group "abandoning-$action" | ForEach-Object {
                $text = $_.Payload
                foreach ($once in 1) { & { $text; continue } | Send-WiberMessage "abandoned-$action" -ErrorAction $action 2> $null }
            }
        } | Should -Throw -PassThru

        # On a busy machine, the rejection can arrive before the jump.
        $failure.FullyQualifiedErrorId | Should -Match ($action -eq 'Stop' ? '^(NotCommitted|TooLarge),' : '^NotCommitted,')
        (Receive-Committed "source-$action" -Group "abandoning-$action").Payload | Should -Be 'far too long'
    }

    It 'finishes the jobs whose rejected sends the script catches' {
        New-WiberTopic caught -MessageBytesMax 3 | Out-Null
        New-WiberQueue catching | Out-Null
        1..100 | Start-WiberJob catching | Out-Null
        Receive-WiberMessage catching -Queue catching | ForEach-Object {
            try { Send-WiberMessage caught 'far too long' -ErrorAction Stop } catch { Write-Verbose "$_" }
        }
        (Get-WiberQueue catching).Done | Should -Be 100
    }

    It 'gets nothing again with -AtMostOnce' {
        1..3 | Send-WiberMessage atmost
        try {
            Receive-WiberMessage atmost -Group once -AtMostOnce | ForEach-Object { throw 'cannot do that' }
        }
        catch {
            $_.Exception.Message | Should -Be 'cannot do that'
        }

        (Receive-Committed atmost -Group once).Payload | Should -Be 2, 3
    }

    It 'commits what $_.Commit() says and nothing else with -ManualCommit' {
        1..4 | Send-WiberMessage manual
        Receive-WiberMessage manual -Group deciding -ManualCommit | ForEach-Object { if ($_.Offset -ne 2) { $_.Commit() } }
        $rest = Receive-WiberMessage manual -Group deciding -ManualCommit
        $rest.Payload | Should -Be 3, 4
        $rest[0].Commit()
        (Receive-Committed manual -Group deciding).Payload | Should -Be 4
    }

    It 'reports the start of its group in a commit after the pipeline has ended' {
        New-WiberTopic finishing -DeleteFinished | Out-Null
        1..2 | Send-WiberMessage finishing
        (Receive-WiberMessage finishing -Group afterwards -ManualCommit) | Complete-WiberMessage
        (Get-WiberTopic finishing).UnclaimedCount | Should -Be 0
    }

    It 'rejects $_.Commit() for a message of a topic that was recreated since' {
        1..2 | Send-WiberMessage reborn
        $stale = Receive-WiberMessage reborn -Group late -ManualCommit
        Remove-WiberTopic reborn -Confirm:$false
        3..5 | Send-WiberMessage reborn
        { $stale[0].Commit() } | Should -Throw '*recreated*'
        (Receive-Committed reborn -Group late).Payload | Should -Be 3, 4, 5
    }

    It 'commits up to the first unfinished message with -ManualCommit in ForEach-Object -Parallel' {
        0..11 | Send-WiberMessage unordered
        Receive-WiberMessage unordered -Group unordered -ManualCommit | ForEach-Object -ThrottleLimit 4 -Parallel {
            Start-Sleep -Milliseconds (300 - 100 * ($_.Offset % 4))
            if ($_.Offset -ne 7) { $_.Commit() }
        } 2>&1 | Should -BeNullOrEmpty
        $group = Get-WiberConsumerGroup unordered
        $group.Partitions[0].Offset, $group.MemberCount | Should -Be 7, 0
    }

    It 'commits in parallel again after another member has finished the message that it left' {
        New-WiberTopic returning -Partitions 2 | Out-Null
        foreach ($partition in 0, 1) { 'left', 'done' | Send-WiberMessage returning -Partition $partition }
        $worker = Start-Pipeline $cluster.Config ('Receive-WiberMessage returning -Group returning -ManualCommit -Wait | ' +
            'ForEach-Object { Write-Warning $_; $_ } | ForEach-Object -Parallel { if ($_.Payload -ne "left") { $_.Commit() } }')
        try {
            Wait-Until { $worker.Shell.Streams.Warning.Count -ge 4 } 'the first messages'
            $moved = (Receive-Committed returning -Group returning -Wait -MaxMessages 2)[0].Partition
            Send-WiberMessage returning later -Partition $moved
            Wait-Until { (Get-WiberConsumerGroup returning).Partitions[$moved].Offset -eq 3 } 'the commit of the later message'
            (Get-WiberConsumerGroup returning).Partitions[1 - $moved].Lag | Should -Be 2
        }
        finally {
            Stop-Pipeline $worker | Out-Null
        }
    }

    It 'is not done with a message before it is stored where the pipeline sends it' {
        1..500 | Send-WiberMessage source
        Receive-WiberMessage source -Group movers | Send-WiberMessage sink
        (Receive-WiberMessage sink).Payload | Should -Be (1..500)
        (Get-WiberConsumerGroup movers).Lag | Should -Be 0
    }

    It 'waits for the messages of a killed member of its <Kind>, with <Name>' -ForEach @(
        @{ Kind = 'Group'; Name = 'defaults'; Options = @{ } }
        @{ Kind = 'Group'; Name = 'timeout'; Options = @{ Timeout = '200ms' } }
        @{ Kind = 'Queue'; Name = 'defaults'; Options = @{ } }
    ) {
        $topic = "killed-$Kind-$Name"
        if ($Kind -eq 'Queue') { New-PlainQueue $topic }
        1..3 | Send-WiberMessage $topic
        Invoke-PowerShell "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)'
            Receive-WiberMessage $topic -$Kind $topic -SessionTimeout 4s | ForEach-Object { [Diagnostics.Process]::GetCurrentProcess().Kill() }"
        $from = @{ Topic = $topic; $Kind = $topic } + $Options
        (Receive-Committed @from -WarningAction Ignore).Payload | Sort-Object | Should -Be 1, 2, 3
    }

    It 'returns when the member that holds the messages has outlasted its session timeout' {
        Send-WiberMessage held 1
        $holder = Start-Pipeline $cluster.Config 'Receive-WiberMessage held -Group holding -SessionTimeout 3s -Wait -ManualCommit'
        try {
            Wait-Until { $holder.Output.Count } 'the holder'
            Receive-Committed held -Group holding -WarningAction Ignore | Should -BeNullOrEmpty
        }
        finally {
            $null = Stop-Pipeline $holder
        }
    }

    It 'does not go with a filter' {
        { Receive-WiberMessage tasks -Group workers -Sender ana -ErrorAction Stop } | Should -Throw -ErrorId 'InvalidArgument,*'
    }
}

Describe 'A group' {
    It 'shares partitions, and hands over those of a member that ends' {
        New-WiberTopic shared -Partitions 4 | Out-Null
        $first = Start-Pipeline $cluster.Config 'Receive-WiberMessage shared -Group team -Member first -Wait | ForEach-Object { Write-Host billed; $_ }'
        $second = Start-Pipeline $cluster.Config 'Receive-WiberMessage shared -Group team -Member second -Wait | ForEach-Object { Write-Host billed; $_ }'
        try {
            Wait-Until {
                $group = Get-WiberConsumerGroup team -ErrorAction Ignore
                $group -and $group.State -eq 'Stable' -and ($group.Members.PartitionCount -join ',') -eq '2,2'
            } 'two partitions each'
            1..40 | ForEach-Object { [pscustomobject]@{ Key = "k$_"; Payload = "$_" } } | Send-WiberMessage shared
            Wait-Until { $first.Output.Count + $second.Output.Count -ge 40 } 'all messages'
            $first.Output.Count + $second.Output.Count | Should -Be 40
            $first.Output.Count | Should -BeGreaterThan 0
            $second.Output.Count | Should -BeGreaterThan 0

            $null = Stop-Pipeline $second
            $second = $null
            Wait-Until { ((Get-WiberConsumerGroup team).Members.PartitionCount -join ',') -eq '4' } 'all partitions with one member'
        }
        finally {
            $null = Stop-Pipeline $first
            if ($second) {
                $null = Stop-Pipeline $second
            }
        }
    }

    It 'is shown with its members, offsets and lag' {
        'a', 'b' | Send-WiberMessage shown
        Receive-WiberMessage shown -Group watchers -MaxMessages 1 | Out-Null
        $group = Get-WiberConsumerGroup watchers
        $group.State | Should -Be 'Empty'
        $group.Lag | Should -Be 1
        $group.Partitions[0].Offset | Should -Be 1
        (Get-WiberConsumerGroup watch*).Group | Should -Be 'watchers'
    }

    It 'is reset to where it is told' {
        1..5 | Send-WiberMessage again
        Receive-WiberMessage again -Group redo | Out-Null
        Reset-WiberConsumerGroup redo -Topic again -To Earliest -Confirm:$false
        Receive-Committed again -Group redo | Should -HaveCount 5
        (Reset-WiberConsumerGroup redo -Topic again -To 3 -Confirm:$false -PassThru).Lag | Should -Be 2
        (Receive-Committed again -Group redo).Payload | Should -Be 4, 5
        Reset-WiberConsumerGroup redo -Topic again -Since 1h -Confirm:$false
        Receive-Committed again -Group redo | Should -HaveCount 5
    }

    It 'is not reset while it has members' {
        'x' | Send-WiberMessage busy
        $member = Start-Pipeline $cluster.Config 'Receive-WiberMessage busy -Group occupied -Wait | ForEach-Object { Write-Host billed; $_ }'
        try {
            Wait-Until { $member.Output.Count -ge 1 } 'the member'
            { Reset-WiberConsumerGroup occupied -Topic busy -To Earliest -Confirm:$false -ErrorAction Stop } |
                Should -Throw -ErrorId 'GroupActive,*'
        }
        finally {
            $null = Stop-Pipeline $member
        }
    }

    It 'is forgotten' {
        Receive-WiberMessage tasks -Group shortlived | Out-Null
        Get-WiberConsumerGroup shortlived | Remove-WiberConsumerGroup -Confirm:$false
        { Get-WiberConsumerGroup shortlived -ErrorAction Stop } | Should -Throw -ErrorId 'UnknownGroup,*'
    }
}
