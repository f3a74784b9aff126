# Queues: any number of workers share one partition, and only finished jobs are acknowledged.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
}

AfterAll {
    Get-WiberHandler | Unregister-WiberHandler
    Stop-ScenarioCluster $cluster
}

Describe 'Receive-WiberMessage -Queue' {
    It 'returns when the queue is drained, even if each job waits for the previous one of its key' {
        1..20 | Send-WiberMessage serial -Key same
        (Receive-WiberMessage serial -Queue serial -MaxMessages 5).Payload | Should -Be (1..5)
        (Receive-WiberMessage serial -Queue serial).Payload | Should -Be (6..20)
        $queue = Get-WiberConsumerGroup serial
        $queue.Kind, $queue.Waiting, $queue.Running | Should -Be 'Queue', 0, 0
    }

    It 'leases only what ForEach-Object -Parallel can start, and redelivers what was not committed' {
        1..12 | Send-WiberMessage throttled
        $counted = [System.Threading.ManualResetEventSlim]::new()
        $running = Receive-WiberMessage throttled -Queue throttled -ManualCommit | ForEach-Object -ThrottleLimit 2 -Parallel {
            if ($_.Payload -eq '1') {
                Start-Sleep -Milliseconds 300
                $node = [Wiber.Client.Configuration.ClusterConfig]::Load($_.Config).Nodes[0].ClientUri
                (Invoke-RestMethod "${node}v1/groups/throttled" -NoProxy).jobs.running
                ($using:counted).Set()
            }

            $null = ($using:counted).Wait(30000)
            if ([int] $_.Payload % 3) {
                $_.Commit()
            }
        }
        $running | Should -BeIn 1, 2
        (Receive-WiberMessage throttled -Queue throttled).Payload | Should -Be 3, 6, 9, 12
    }

    It 'receives nothing while the queue is paused' {
        1..2 | Send-WiberMessage paused
        Receive-WiberMessage paused -Queue paused -MaxMessages 1 | Out-Null
        (Suspend-WiberConsumerGroup paused -PassThru).Paused | Should -BeTrue
        Receive-WiberMessage paused -Queue paused | Should -BeNullOrEmpty
        Get-WiberConsumerGroup paused | Resume-WiberConsumerGroup
        (Receive-WiberMessage paused -Queue paused).Payload | Should -Be 2
    }
}

Describe 'Register-WiberHandler' {
    It 'shares one partition between handlers with -Queue and -Parallel' {
        # No job can finish until three run at once.
        $arrived = [System.Threading.CountdownEvent]::new(3)
        $job = { $null = ($using:arrived).Signal(); if (-not ($using:arrived).Wait(30000)) { throw 'alone' } }
        Register-WiberHandler shared $job -Queue shared -Parallel 2 | Out-Null
        Register-WiberHandler shared $job -Queue shared | Out-Null
        1..3 | Send-WiberMessage shared
        Wait-Until { (Get-WiberHandler shared).Handled -join ',' -eq '2,1' } -For 'three jobs at once'
    }

    It 'warns that a handler without a partition is idle, and mentions -Queue' {
        Send-WiberMessage crowded 1
        Register-WiberHandler crowded { } -Group crowded -WarningVariable first | Out-Null
        Register-WiberHandler crowded { } -Group crowded -WarningVariable second -WarningAction SilentlyContinue | Out-Null
        $first | Should -BeNullOrEmpty
        $second.Count | Should -Be 1
        $second[0].Message | Should -Match 'use -Queue'
    }
}
