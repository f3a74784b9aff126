# One machine has the wrong time. The cluster finds it, and messages keep their order and their timestamps.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster

    function Get-Outlier {
        $null = Sync-WiberTime
        (Get-WiberTime | Where-Object InBound -EQ $false).Id
    }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'A leader whose clock is skewed' {
    It 'is found as the outlier while order holds: <Direction>' -ForEach @(@{ Direction = 'Ahead' }, @{ Direction = 'Behind' }) {
        $topic = $Direction.ToLowerInvariant()
        $leader = (Get-WiberNode | Where-Object Role -EQ Leader).Id
        $began = [DateTimeOffset]::Now
        1..10 | Send-WiberMessage $topic

        $skew = @{ $Direction = '30m' }
        Set-WiberClock $leader @skew
        11..20 | Send-WiberMessage $topic
        Wait-Until { (Get-Outlier) -eq $leader } 'the outlier to be found'
        Get-Outlier | Should -Be $leader
        (Test-WiberCluster | Where-Object Target -EQ $leader).RecommendedAction | Should -Contain "Connect-WiberNode $leader"
        21..30 | Send-WiberMessage $topic

        (Connect-WiberNode $leader -PassThru).ClockSkew | Should -BeNullOrEmpty
        Wait-Until { -not (Get-Outlier) } 'the clock to be in bound again'
        31..40 | Send-WiberMessage $topic

        $messages = Get-WiberMessage $topic -From Earliest
        $messages.Payload | Should -Be (1..40)
        $messages.Timestamp | Should -Be ($messages.Timestamp | Sort-Object)
        $messages[0].Timestamp | Should -BeGreaterThan $began.AddMinutes(-1)
        $messages[-1].Timestamp | Should -BeLessThan ([DateTimeOffset]::Now.AddMinutes(1))
    }

    It 'is not skewed by a dry run, or by more than an hour' {
        Set-WiberClock n1 -Ahead 5s -WhatIf
        { Set-WiberClock n1 -Ahead 2h } | Should -Throw '*1h*'
        (Get-WiberNode n1).ClockSkew | Should -BeNullOrEmpty
    }
}
