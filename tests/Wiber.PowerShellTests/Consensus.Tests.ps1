# A stale leader acknowledges messages that it later discards. The nodes' record says where they went, and why.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    Import-Module (Get-ModulePath) -Global
    $cluster = Start-WiberCluster -Ephemeral -SlowMotion -Timeout 180 -PassThru -ErrorAction Stop
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'A stale leader in slow motion' {
    It 'discards what it acknowledged with acks=leader, and records it' {
        Send-WiberMessage chat kept
        $null = Wait-WiberCluster -AllNodes
        $stale = Get-WiberNode | Where-Object Role -EQ Leader

        Disconnect-WiberNode $stale.Id -Confirm:$false
        'lost one', 'lost two' | ForEach-Object { Send-WiberMessage chat $_ -Acks Leader -Config $stale.Uri }
        Wait-Until { @(Get-WiberNode | Where-Object Role -EQ Leader).Count -eq 2 } 'two leaders at once'
        Connect-WiberNode $stale.Id
        Wait-Until { Get-WiberRaftEvent $stale.Id -Kind discard } 'the discard'

        $won = Get-WiberRaftEvent -Kind leader | Select-Object -Last 1
        $won.Peer | Should -Be $stale.Id
        $won.Reason | Should -BeLike "no heartbeat from $($stale.Id); elected by *"
        (Get-WiberRaftEvent -Kind vote | Where-Object Term -EQ $won.Term).Peer | Should -Contain $won.Node

        $discard = Get-WiberRaftEvent -Kind discard
        $discard.Node | Should -Be $stale.Id
        $discard.Leader | Should -Be $won.Node
        $discard.Entries | Where-Object Topic | ForEach-Object { "$($_.Term) $($_.Topic) $($_.Preview)" } |
            Should -Be "$($stale.Term) chat lost one", "$($stale.Term) chat lost two"
        (Get-WiberMessage chat).Payload | Should -Be kept
    }
}

Describe 'A read in timestamp order' {
    It "shows the sender's time, its correction and a late message" {
        $now = [DateTimeOffset]::UtcNow
        $uri = "$((Get-WiberNode | Where-Object Role -EQ Leader).Uri)".TrimEnd('/') + '/v1/topics/sensors/messages'
        $fast = @{ payload = 'fast'; timestamp = $now.AddMinutes(1).ToString('o'); clockOffsetMs = -60000 } | ConvertTo-Json
        $null = Invoke-RestMethod $uri -Method Post -ContentType application/json -Body $fast -NoProxy
        Start-Sleep -Milliseconds 300
        Send-WiberMessage sensors between
        Send-WiberMessage sensors slow -ClientTimestamp $now.AddMinutes(-1)

        $table = Receive-WiberMessage sensors -Order Timestamp -Window 100ms | Out-String -Width 80

        $table | Should -Match '-60s .* fast'
        $table | Should -Match ' 0s True .* slow'
        Receive-WiberMessage sensors -Order Timestamp -Window 100ms | Select-Object Payload, Offset | Send-WiberMessage copies
        (Get-WiberMessage copies).Count | Should -Be 3
    }
}
