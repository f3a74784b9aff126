# Every cmdlet is explained, and every example of it works.

BeforeDiscovery {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    Import-Module (Get-ModulePath)

    # The monitor needs a terminal, and the dashboard serves until it is stopped; what cannot run in a scenario is not run.
    $cmdlets = Get-Command -Module Wiber -CommandType Cmdlet

    # The token cmdlets need a cluster with tokens, which Tokens.Tests.ps1 has. No cmdlet opens a transaction.
    $examples = foreach ($cmdlet in $cmdlets | Where-Object Noun -NotIn WiberMonitor, WiberDashboard, WiberToken, WiberQuota, WiberUsage, WiberTransaction) {
        $number = 0
        foreach ($example in (Get-Help $cmdlet.Name -Full).examples.example) {
            @{ Name = $cmdlet.Name; Number = ++$number; Code = $example.code }
        }
    }
    $names = $cmdlets | ForEach-Object { @{ Name = $_.Name } }
    Remove-Module Wiber
}

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force

    # The beginning of each pipeline of an example that only finds what the rest works on.
    function Get-Selection {
        param([string] $Code)
        $tree = [System.Management.Automation.Language.Parser]::ParseInput($Code, [ref] $null, [ref] $null)
        foreach ($pipeline in $tree.EndBlock.Statements | Where-Object { $_ -is [System.Management.Automation.Language.PipelineAst] }) {
            $finding = foreach ($element in $pipeline.PipelineElements | Select-Object -SkipLast 1) {
                if ($element.Extent.Text -notmatch '^(Get-Wiber|Where-Object|Sort-Object|Select-Object)' -or $element.Extent.Text -match '-Wait') {
                    break
                }

                $element.Extent.Text
            }
            if ($finding) {
                $finding -join ' | '
            }
        }
    }

    # Brings the cluster into the state that examples begin with.
    function Reset-Stage {
        if (-not (Get-WiberCluster -ErrorAction Ignore).IsEphemeral) {
            Connect-WiberCluster -Config $cluster.Config
        }

        $nodes = Get-WiberNode
        $nodes | Where-Object State -EQ Suspended | Resume-WiberNode
        $nodes | Where-Object { $_.IsolatedFrom -or $_.Slowdown } | Connect-WiberNode
        Start-WiberCluster -Config $cluster.Config -Timeout 60
        $nodes | Where-Object Id -NotIn n1, n2, n3 | Remove-WiberNode -Confirm:$false
        if ($Name -eq 'Remove-WiberNode') {
            Add-WiberNode n4 -Learner
        }

        Send-WiberMessage chat 'a line' -Sender ana
        @{ Total = 1 } | Send-WiberMessage orders -Headers @{ source = 'web' } -Sender ana
        'scratch', 'log-a', 'test-a', 'prices' | New-WiberTopic -ErrorAction Ignore | Out-Null
        Send-WiberMessage chat 'a lie' -Sender mallory
        if ($Code -match '^Get-WiberQueue') {
            $null = New-WiberQueue listed
        }

        if ($Code -match '^New-WiberQueue reports' -and -not (Get-WiberQueue reports -ErrorAction Ignore)) {
            # Another example has sent a request to a topic of this name.
            Remove-WiberTopic reports -Confirm:$false -ErrorAction Ignore
        }

        if ($Code -match '(Register-WiberHandler|-Queue) (shipping|screening|labeling)') {
            $null = New-WiberQueue $Matches[2] -Topic orders -RunExisting -WarningAction Ignore
        }

        if ($Code -match '(shop|local)/') {
            Remove-Item shop, local -Recurse -Force -ErrorAction Ignore
            if ($Name -ne 'New-WiberCluster') {
                # This port and its peer port are below the range of FreePorts, from which concurrent tests pick theirs.
                New-WiberCluster 127.0.0.1, 127.0.0.2 -Config shop/cluster.toml -Port 12301 | Out-Null
                New-WiberCluster -Config local/cluster.toml
                New-WiberCertificate -EnableTls -Config local/cluster.toml | Out-Null
            }
        }

        switch ($Name) {
            { $_ -in 'Restore-WiberCluster', 'Test-WiberBackup' } {
                Remove-Item saved.wiberbackup, copy -Recurse -ErrorAction Ignore
                Backup-WiberCluster saved.wiberbackup | Out-Null
                $null = New-Item copy -ItemType Directory
                New-ConfigFile "$PWD/copy/cluster.toml"
            }
            { $_ -like '*-WiberMirror' -and -not (Test-Path target.toml) } {
                Copy-Item (Start-WiberCluster -Ephemeral -Nodes 1 -Timeout 60 -PassThru).Config target.toml
                Connect-WiberCluster -Config $cluster.Config
            }
            { $_ -like '*-WiberSchedule' } { New-WiberSchedule nightly '0 2 * * *' imports start -TimeZone Europe/Berlin | Out-Null }
            'Test-WiberMirror' { Get-WiberSchedule | Remove-WiberSchedule -Confirm:$false }
            'Resume-WiberNode' { Suspend-WiberNode n3 }
            'Connect-WiberNode' { Disconnect-WiberNode n1 -From n2 }
            'Start-WiberNode' { Stop-WiberNode n3 -Force }
        }
        if ($Name -like '*-WiberHandler') {
            Get-WiberHandler | Unregister-WiberHandler
            if ($Name -notlike 'Register-*') {
                Register-WiberHandler orders { } -Group handling | Out-Null
            }
        }
        elseif ($Name -like '*-WiberJob') {
            New-PlainQueue render videos
            Register-WiberHandler render -Attempts 1 {
                if ($_.Payload -eq 'bad') { throw 'no codec' } elseif ($_.Payload -eq 'later') { $_.Postpone('1h') }
            } | Out-Null
            'bad' | Send-WiberMessage videos -PassThru | Wait-WiberJob render -Timeout 60 | Out-Null
            $later = 'later' | Send-WiberMessage videos -PassThru
            Wait-Until { (Get-WiberJob render -Topic videos -Offset $later.Offset).State -eq 'Postponed' } -For 'a postponed job'
        }
        elseif ($Name -like '*-WiberDeadLetter') {
            Register-WiberHandler orders { throw 'no price' } -Group failing -Attempts 1 | Out-Null
            Wait-Until { Get-WiberDeadLetter orders.dead -ErrorAction Ignore } -For 'a dead letter'
            Unregister-WiberHandler orders
        }

        if ($Code -match 'Group|billing|audit') {
            Resume-WiberConsumerGroup billing -ErrorAction Ignore
            'billing', 'audit' | ForEach-Object { Receive-WiberMessage orders -Group $_ -MaxMessages 1 -Timeout 5 | Out-Null }
        }
    }
}

Describe 'The help' {
    BeforeAll {
        Import-Module (Get-ModulePath)
    }

    AfterAll {
        Remove-Module Wiber
    }

    It 'of <Name> tells what it does and what each parameter is' -ForEach $names {
        $help = Get-Help $Name -Full
        $help.Synopsis | Should -Not -BeNullOrEmpty
        $help.Synopsis | Should -Not -Match ([regex]::Escape("$Name ["))
        $help.description.Text | Should -Not -BeNullOrEmpty
        $help.examples.example.Count | Should -BeGreaterOrEqual 2
        $common = [System.Management.Automation.PSCmdlet]::CommonParameters
        $expected = (Get-Command $Name).Parameters.Values.Where({ $_.Name -notin $common -and $_.Attributes.DontShow -notcontains $true }).Name
        $documented = @($help.parameters.parameter).Where({ $_.description.Text -and $_.defaultValue }).name
        $expected | Where-Object { $_ -notin $documented } | Should -BeNullOrEmpty -Because 'a parameter has a description, and a default or None'
    }

    It 'tells that -<Parameter> of <Name> is <Default> by default' -ForEach @(
        @{ Name = 'Wait-WiberCluster'; Parameter = 'Timeout'; Default = '30s' }
        @{ Name = 'Get-WiberLog'; Parameter = 'Tail'; Default = '50' }
        @{ Name = 'Measure-WiberCluster'; Parameter = 'Acks'; Default = 'Quorum' }
        @{ Name = 'Receive-WiberMessage'; Parameter = 'Member'; Default = 'a generated name' }
        @{ Name = 'Send-WiberMessage'; Parameter = 'PassThru'; Default = 'False' }
        @{ Name = 'Send-WiberMessage'; Parameter = 'WhatIf'; Default = 'False' }
    ) {
        (Get-Help $Name -Parameter $Parameter).defaultValue | Should -Be $Default
    }

    It 'does not say that Receive-WiberMessage -Wait shows what is there' {
        (Get-Help Receive-WiberMessage -Parameter Wait).description.Text | Should -Match 'Existing messages are not returned: add -From Earliest'
    }

    It 'has a topic of its own' {
        Get-Help about_Wiber | Out-String | Should -Match 'Start-WiberCluster'
    }
}

Describe 'An example' {
    BeforeAll {
        $cluster = Start-ScenarioCluster
        Push-Location $TestDrive
        Copy-Item $cluster.Config cluster.toml
    }

    AfterAll {
        Pop-Location
        Stop-ScenarioCluster $cluster
    }

    It '<Number> of <Name> works: <Code>' -ForEach $examples {
        if ($env:WIBER_WINE -and $Code -match '(Suspend|Resume)-WiberNode|Connect-WiberCluster -Kafka|(shop|local)/') {
            Set-ItResult -Skipped -Because 'Wine cannot resume a process, run the Kafka bridge or create an ECDSA key'
        }

        Reset-Stage
        $ErrorActionPreference = 'Stop'

        # Five portable nodes that start together on two busy cores need longer than the default.
        $PSDefaultParameterValues = @{ 'Start-WiberCluster:Timeout' = 60 }
        try {
            if ($Name -eq 'Stop-WiberCluster') {
                # What it stops is gone afterwards.
                Start-WiberCluster -Ephemeral -Nodes 1 -Timeout 60
            }
            elseif ($Name -eq 'Start-WiberCluster' -and $Code -notmatch '-Ephemeral') {
                # The file here is of the running cluster, on its ports.
                $env:WIBER_CONFIG = $cluster.Config
                Disconnect-WiberCluster
            }

            # What an example is about must be there, or it shows nothing.
            foreach ($selection in Get-Selection $Code) {
                Invoke-Expression $selection | Should -Not -BeNullOrEmpty -Because "$selection selects something"
            }

            Invoke-Expression $Code | Out-Null
        }
        finally {
            $env:WIBER_CONFIG = $null
            Get-WiberHandler videos, inspect, reports, squares, '(problems)' | Unregister-WiberHandler
            if (Test-Path node/cluster.toml) {
                Stop-WiberNode n1 -Force -Config node/cluster.toml
                Remove-Item node -Recurse -Force
            }

            $current = Get-WiberCluster -ErrorAction Ignore
            if ($current.IsEphemeral -and $current.Config -ne $cluster.Config) {
                Stop-WiberCluster -Force
            }

            Connect-WiberCluster -Config $cluster.Config
        }
    }
}
