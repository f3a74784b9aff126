# The Tab key completes nodes, topics, groups and places; it never fails and never keeps anyone waiting.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster
    'orders', 'orders-eu', 'chat' | ForEach-Object { New-WiberTopic $_ | Out-Null }
    Send-WiberMessage chat x -Sender ana -Recipient bob -Key 'two words'
    Receive-WiberMessage chat -Group billing | Out-Null

    function Complete {
        param([string] $Line)
        (TabExpansion2 -inputScript $Line -cursorColumn $Line.Length).CompletionMatches.CompletionText
    }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'Completion' {
    It 'of <Line> is <Expected>' -ForEach @(
        @{ Line = 'Stop-WiberNode '; Expected = 'n1', 'n2', 'n3' }
        @{ Line = 'Get-WiberNode -Id n2'; Expected = @('n2') }
        @{ Line = 'Move-WiberLeader n'; Expected = 'n1', 'n2', 'n3' }
        @{ Line = 'Receive-WiberMessage or'; Expected = 'orders', 'orders-eu' }
        @{ Line = 'Get-WiberTopic ch'; Expected = @('chat') }
        @{ Line = 'Send-WiberMessage -Topic OR'; Expected = 'orders', 'orders-eu' }
        @{ Line = 'Receive-WiberMessage chat -Group b'; Expected = @('billing') }
        @{ Line = 'Get-WiberConsumerGroup '; Expected = @('billing') }
        @{ Line = 'Receive-WiberMessage chat -From e'; Expected = @('Earliest') }
        @{ Line = 'Reset-WiberConsumerGroup billing -Topic chat -To '; Expected = 'Earliest', 'Latest' }
        @{ Line = 'Send-WiberMessage chat x -Acks q'; Expected = @('Quorum') }
        @{ Line = 'Get-WiberMessage chat -Consistency lin'; Expected = @('Linearizable') }
        @{ Line = 'Get-WiberMessage chat -Sender '; Expected = @('ana') }
        @{ Line = 'Receive-WiberMessage chat -Recipient B'; Expected = @('bob') }
        @{ Line = 'Send-WiberMessage chat x -Key two'; Expected = @("'two words'") }
        @{ Line = 'Send-WiberMessage chat x -ContentType application/j'; Expected = @('application/json') }
        @{ Line = 'New-WiberTopic x -Retention 7'; Expected = @('7d') }
        @{ Line = 'Receive-WiberMessage chat -Timeout 5'; Expected = '500ms', '5s' }
    ) {
        # An answer that takes too long is left out, as when the first one of a session also loads code; whoever wants it asks again.
        Wait-Until { (@(Complete $Line) -join ' ') -eq ($Expected -join ' ') } "the completion of $Line, which is $(Complete $Line)"
    }

    It 'of an unusual group name is an argument that finds the group' {
        foreach ($name in 'shop/orders', 'Order Service', '100%', '..', "gr`u{F6}`u{DF}e", '-dash', "it`u{2019}s") {
            Reset-WiberConsumerGroup -Group $name -Topic chat -To Earliest -Confirm:$false
            try {
                $found = @{}
                Wait-Until {
                    $found.Text = (TabExpansion2 'Get-WiberConsumerGroup ' 23).CompletionMatches |
                        Where-Object ListItemText -CEQ $name | ForEach-Object CompletionText
                    $null -ne $found.Text
                } "the completion of $name"
                (& ([scriptblock]::Create("Get-WiberConsumerGroup $($found.Text)"))).Group | Should -BeExactly $name
            }
            finally {
                Remove-WiberConsumerGroup -Group $name -Confirm:$false
            }
        }
    }

    It 'goes by the folder of the session, which need not be that of the process: <Line>' -ForEach @(
        @{ Line = 'Stop-WiberNode '; Expected = 'n1', 'n2', 'n3' }
        @{ Line = 'Get-WiberTopic -Config ./own.toml ch'; Expected = @('chat') }
    ) {
        Copy-Item $cluster.Config (Join-Path $TestDrive 'cluster.toml')
        Copy-Item $cluster.Config (Join-Path $TestDrive 'own.toml')
        Push-Location $TestDrive
        Disconnect-WiberCluster
        try {
            Wait-Until { (@(Complete $Line) -join ' ') -eq ($Expected -join ' ') } "the completion of $Line, which is $(Complete $Line)"
        }
        finally {
            Pop-Location
            Connect-WiberCluster -Config $cluster.Config
        }
    }

    It 'is not with names of files where a name, a time or a text is wanted: <_>' -ForEach @(
        'Get-WiberMessage chat -Sender ', 'Send-WiberMessage chat x -ContentType ', 'Set-WiberTopic chat -Retention ', 'Get-WiberMessage chat -Since '
        'Get-WiberMessage chat -Text ', 'Receive-WiberMessage chat -Id ', 'Connect-WiberCluster -Uri ', 'New-WiberTopic '
    ) {
        Push-Location (New-Item (Join-Path $TestDrive 'files') -ItemType Directory -Force)
        try {
            'ana.txt', '1h.txt', 'notes.txt' | ForEach-Object { Set-Content $_ x }
            Complete $_ | Should -Not -BeLike '*.txt'
            Complete "${_}n" | Should -BeNullOrEmpty
        }
        finally {
            Pop-Location
        }
    }

    It 'takes no longer than a moment, also when no node answers' {
        Get-WiberNode | Suspend-WiberNode
        try {
            $null = Complete 'Get-WiberTopic '
            $clock = [Diagnostics.Stopwatch]::StartNew()
            Complete 'Get-WiberTopic x' | Should -BeNullOrEmpty
            $clock.Elapsed.TotalMilliseconds | Should -BeLessThan (Get-TimeLimit 1000)
        }
        finally {
            Resume-WiberNode n1, n2, n3
            Wait-WiberCluster
        }
    }

    It 'never throws: <Line>' -ForEach @(
        @{ Line = 'Get-WiberTopic -Config ./nowhere.toml x' }
        @{ Line = "Receive-WiberMessage 'a b" }
        @{ Line = 'Stop-WiberNode -Config /dev/null n' }
        @{ Line = 'Stop-WiberNode -Config http://:0 n' }
        @{ Line = 'Stop-WiberNode -Config nodrive:/x n' }
    ) {
        $before = $Error.Count
        { Complete $Line } | Should -Not -Throw
        $Error.Count | Should -Be $before
    }
}
