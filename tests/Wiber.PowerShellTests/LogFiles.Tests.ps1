# The guide's pipeline that follows a log file resumes after an outage and after a restart.

Describe 'A followed log file' {
    BeforeAll {
        Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
        $cluster = Start-ScenarioCluster -Nodes 1
    }

    AfterAll {
        Stop-ScenarioCluster $cluster
    }

    It 'has each line stored once' {
        $guide = Join-Path $PSScriptRoot '../../docs/guides/powershell.md'
        $script = "Set-Location '$TestDrive'; $(@(Get-Content $guide) -match '^Get-Content app\.log -Wait')"
        $log = Join-Path $TestDrive app.log
        function Wait-Line([string] $Line) { Wait-Until { (Get-WiberMessage app -ErrorAction Ignore).Payload -contains $Line } "the line $Line" }

        Set-Content $log 'same', 'same'
        $first = Start-Pipeline $cluster.Config $script
        try {
            Wait-Line same
            $cluster.Nodes | Stop-WiberNode -Force
            Add-Content $log 'during the outage'

            # Longer than the default timeout.
            $first.Running.AsyncWaitHandle.WaitOne(12000) | Should -BeFalse
            $null = Start-WiberCluster -Config $cluster.Config -Timeout 60
            Wait-Line 'during the outage'
        }
        finally {
            $null = Stop-Pipeline $first
        }

        Add-Content $log 'before the restart'
        $second = Start-Pipeline $cluster.Config $script
        try {
            Wait-Line 'before the restart'
            $second.Shell.Streams.Error | Should -BeNullOrEmpty
        }
        finally {
            $null = Stop-Pipeline $second
        }

        (Get-WiberMessage app).Payload | Should -Be 'same', 'same', 'during the outage', 'before the restart'
    }
}
