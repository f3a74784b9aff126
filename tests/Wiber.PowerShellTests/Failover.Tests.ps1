# Nodes die in the middle of work; what was acknowledged is there, once and in order, and pipelines go on.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'Sending in a loop' {
    It 'keeps messages without a key in one partition, also in a recreated topic' {
        'looped', 'beside' | ForEach-Object { New-WiberTopic $_ -Partitions 3 } | Out-Null
        $stored = foreach ($number in 1..20) { 'looped', 'beside' | ForEach-Object { Send-WiberMessage $_ $number -PassThru } }
        $stored.Partition | Sort-Object -Unique | Should -Be 1

        Remove-WiberTopic looped -Confirm:$false
        New-WiberTopic looped -Partitions 1 | Out-Null
        (Send-WiberMessage looped again -PassThru).Partition | Should -Be 0
        Remove-WiberTopic beside -Confirm:$false
        (Send-WiberMessage beside again -PassThru).Partition | Should -Be 0
    }

    It 'notices a changed cluster.toml, login or environment variable between two calls' {
        $file = Join-Path $TestDrive 'cluster.toml'
        Copy-Item $cluster.Config $file
        1..3 | ForEach-Object { Send-WiberMessage reread $_ -Config $file }
        try {
            $env:WIBER_TOKEN_FILE = Join-Path $TestDrive 'missing.token'
            { Send-WiberMessage reread 4 -Config $file -ErrorAction Stop } | Should -Throw '*missing.token*'
        }
        finally {
            $env:WIBER_TOKEN_FILE = $null
        }

        Send-WiberMessage reread 5 -Config $file
        $login = New-Item (Join-Path $TestDrive 'login.token')
        { Send-WiberMessage reread 6 -Config $file -ErrorAction Stop } | Should -Throw '*login.token*'
        Remove-Item $login

        Send-WiberMessage reread 7 -Config $file
        Add-Content $file '[unclosed'
        { Send-WiberMessage reread 8 -Config $file -ErrorAction Stop } | Should -Throw '*cluster.toml*'
        (Receive-WiberMessage reread).Payload | Should -Be 1, 2, 3, 5, 7
    }
}

Describe 'Killing the leader' {
    AfterEach {
        Start-WiberCluster -Config $cluster.Config -Timeout 60
        Wait-WiberCluster -AllNodes -Timeout 60
    }

    It 'elects another one, in a later term' {
        $before = Get-WiberCluster
        Get-WiberNode | Where-Object Role -EQ Leader | Stop-WiberNode -Force
        $after = Wait-WiberCluster -PassThru
        $after.Leader | Should -Not -Be $before.Leader
        $after.Term | Should -BeGreaterThan $before.Term
    }

    It 'loses nothing of a pipeline that sends meanwhile' {
        $killed = $false
        1..2000 | ForEach-Object {
            if ($_ -eq 1000 -and -not $killed) {
                $killed = $true
                Get-WiberNode | Where-Object Role -EQ Leader | Stop-WiberNode -Force
            }

            $_
        } | Send-WiberMessage survives -RequestTimeout 60
        $killed | Should -BeTrue
        (Receive-WiberMessage survives).Payload | Should -Be (1..2000)
    }

    It 'loses nothing of a loop that sends meanwhile' {
        foreach ($number in 1..40) {
            if ($number -eq 20) {
                Get-WiberNode | Where-Object Role -EQ Leader | Stop-WiberNode -Force
            }

            Send-WiberMessage repeated $number -RequestTimeout 60
        }

        (Receive-WiberMessage repeated).Payload | Should -Be (1..40)
    }

    It 'is told with -Verbose: which node failed, where it went on' {
        Send-WiberMessage told 'before'
        $told = 1..3 | ForEach-Object {
            if ($_ -eq 2) {
                # The pipeline must be connected to the node that is killed, even if there was an election.
                Wait-Until { (Receive-WiberMessage told).Payload -contains '1' } -For 'the first message'
                $leader = Get-WiberNode | Where-Object Role -EQ Leader
                $leader | Stop-WiberNode -Force
                Wait-Until { Get-WiberNode | Where-Object Role -EQ Leader | Where-Object Id -NE $leader.Id } -For 'the next leader'
            }

            $_
        } | Send-WiberMessage told -RequestTimeout 60 -Verbose 4>&1
        ($told -join "`n") | Should -Match "$($leader.Uri.Authority).*(trying|redirected)|redirected"
    }

    It 'does not disturb who receives with -Wait' {
        Send-WiberMessage live 'first'
        $receiver = Start-Pipeline $cluster.Config 'Receive-WiberMessage live -From Earliest -Wait'
        try {
            Wait-Until { $receiver.Output.Count -ge 1 } 'the first message'
            Get-WiberNode | Where-Object Role -EQ Leader | Stop-WiberNode -Force
            Send-WiberMessage live 'second' -RequestTimeout 60
            Wait-Until { $receiver.Output.Count -ge 2 } 'the second message'
            $receiver.Output.Payload | Should -Be 'first', 'second'
        }
        finally {
            Stop-Pipeline $receiver | Should -BeLessThan (Get-TimeLimit 5000)
        }
    }
}

Describe 'Without a majority' {
    It 'says that there is no leader, and stores nothing' {
        Send-WiberMessage quorum 'kept'
        Get-WiberNode | Where-Object Role -NE Leader | Stop-WiberNode -Force
        $seen = { Send-WiberMessage quorum 'refused' -RequestTimeout 2 } | Should -Throw -PassThru
        $seen.FullyQualifiedErrorId | Should -Match '^(NoLeader|OutcomeUnknown|Unreachable),'
        $seen.ErrorDetails.RecommendedAction | Should -Not -BeNullOrEmpty
        Test-WiberCluster -Quiet | Should -BeFalse
        foreach ($command in 'Receive-WiberMessage', 'Get-WiberTopic') {
            $failed = { & $command quorum -RequestTimeout 5 } | Should -Throw -PassThru
            "$failed" | Should -BeLike '*stale result with -Consistency Local*'
            & $command quorum -Consistency Local | Should -Not -BeNullOrEmpty
        }

        { Receive-WiberMessage quorum -Timeout 1 -RequestTimeout 5 } | Should -Throw '*stale result with -Consistency Local*'
        Receive-WiberMessage quorum -Timeout 60 -MaxMessages 1 -Consistency Local | Should -Not -BeNullOrEmpty

        Start-WiberCluster -Config $cluster.Config -Timeout 60
        (Receive-WiberMessage quorum).Payload | Should -Contain 'kept'
    }

    It 'ends a read of a <_> that does not wait' -ForEach 'Group', 'Queue' {
        $from = @{ Topic = "stalled-$_"; $_ = "stalled-$_" }
        if ($from.Queue) { New-PlainQueue $from.Queue }
        Send-WiberMessage $from.Topic 1
        try {
            $failed = {
                Receive-WiberMessage @from -RequestTimeout 5 | ForEach-Object {
                    Get-WiberNode | Where-Object Role -NE Leader | Stop-WiberNode -Force
                }
            } | Should -Throw -PassThru
        }
        finally {
            Start-WiberCluster -Config $cluster.Config -Timeout 60
        }

        $failed.FullyQualifiedErrorId | Should -BeLike '*,*.ReceiveWiberMessageCommand'
        "$failed" | Should -Not -BeLike '*-Consistency*'
    }
}
