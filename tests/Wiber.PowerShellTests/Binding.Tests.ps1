# The rules of docs/reference/powershell-binding.md. The tests walk all cmdlets, so a new one must follow them too.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    $cmdlets = Get-Command -Module Wiber -CommandType Cmdlet
    Send-WiberMessage jobs work

    # Returns placeholders for the mandatory parameters of a cmdlet, and -WhatIf if it has that.
    function Get-DryArgument {
        param([Management.Automation.CmdletInfo] $Cmdlet, [string] $Except)
        $arguments = $Cmdlet.Parameters.WhatIf ? @{ WhatIf = $true } : @{}
        $set = $Cmdlet.ParameterSets | Sort-Object IsDefault -Descending -Top 1
        foreach ($parameter in $set.Parameters.Where({ $_.IsMandatory -and $_.Name -ne $Except })) {
            $arguments[$parameter.Name] = $placeholders[$parameter.ParameterType.Name] ?? '1'
        }

        $arguments
    }

    $placeholders = @{ ScriptBlock = { }; ApiRole = 'Read'; 'WiberMessage[]' = Get-WiberMessage jobs }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'A null or empty selector' {
    AfterEach {
        Connect-WiberCluster -Config $cluster.Config
    }

    It 'is rejected by every parameter of every cmdlet' {
        $noSelectors = '^(Send-Wiber|Invoke-WiberRequest)\w* -(?!Topic)|^New-WiberCluster -Name|' +
            '-(Token|ToToken|Credential|Setting|HostName|Address|Member|DeadLetterTopic|Acks|KeyHash|Retention\w+|Tail|LogLines|PayloadBytes)$'
        $seen = [Collections.Generic.HashSet[int]]::new()
        $accepted = foreach ($cmdlet in $cmdlets) {
            foreach ($parameter in (Get-OwnParameter $cmdlet).Where({ -not $_.SwitchParameter -and "$cmdlet -$($_.Name)" -notmatch $noSelectors })) {
                if (-not $seen.Add($cmdlet.ImplementingType.GetMember($parameter.Name)[0].MetadataToken)) {
                    continue
                }

                foreach ($value in $null, '', ($parameter.ParameterType -eq [Collections.IDictionary] ? @{} : @())) {
                    # PowerShell reports the unknown parameter last, so no cmdlet runs.
                    $argument = @{ $parameter.Name = $value }
                    $rejected = try { & $cmdlet @argument -Unknown } catch { $_.Exception.ParameterName }
                    if ($rejected -ne $parameter.Name) {
                        "$cmdlet -$($parameter.Name) $(ConvertTo-Json $value)"
                    }
                }
            }
        }

        $seen.Count | Should -BeGreaterThan 100
        $accepted -join "`n" | Should -BeNullOrEmpty
    }

    It 'is rejected in <_>' -ForEach @(
        '$null | Get-WiberTopic'
        '[pscustomobject]@{ Topic = $null; Config = $cluster.Config } | Get-WiberTopic'
        '[pscustomobject]@{ Topic = "jobs"; Offset = "" } | Remove-WiberMessage -WhatIf'
        '[pscustomobject]@{ Nod = "n1"; Config = $cluster.Config } | Restart-WiberCluster -WhatIf'
        'Send-WiberMessage jobs x -Config $null'
        '1 | Send-WiberMessage jobs -Config { "" } -WarningAction Ignore'
        'Invoke-WiberRequest jobs x -Config $null'
    ) {
        $(try { Invoke-Expression "$_ -ErrorAction Stop" } catch { "$_" }) | Should -Match 'null or empty|does not name a node'
    }
}

Describe 'A failed start or connect' {
    BeforeEach {
        $env:WIBER_CONFIG = $cluster.Config
    }

    AfterEach {
        $env:WIBER_CONFIG = $null
        Connect-WiberCluster -Config $cluster.Config
    }

    It 'keeps every cmdlet from the default cluster' {
        Disconnect-WiberCluster
        $node, $env:WIBER_NODE = $env:WIBER_NODE, (Join-Path $TestDrive 'missing')
        try { { Start-WiberCluster -Ephemeral -Nodes 1 -ErrorAction Stop } | Should -Throw } finally { $env:WIBER_NODE = $node }

        # A reply goes to the cluster of its request.
        foreach ($cmdlet in $cmdlets.Where({ $_.Parameters.Token -and $_.Name -ne 'Send-WiberReply' })) {
            $arguments = Get-DryArgument $cmdlet
            $id = try { & $cmdlet @arguments -ErrorAction Stop } catch { $_.FullyQualifiedErrorId }
            $id | Should -BeLike 'NotConnected,*' -Because $cmdlet
        }

        $module = Get-ModulePath
        1 | ForEach-Object -Parallel { Import-Module $using:module; try { Get-WiberTopic } catch { "$_" } } | Should -Match 'has no cluster'
        ($cluster | Get-WiberTopic jobs).Topic | Should -Be jobs
        Disconnect-WiberCluster
        (Get-WiberTopic jobs).Topic | Should -Be jobs
    }

    It 'leaves the previous cluster after <_>' -ForEach @(
        'Connect-WiberCluster -Config missing.toml', 'Connect-WiberCluster -Uri $null'
        'Start-WiberCluster -Config missing.toml', 'Start-WiberCluster -Ephemeral -Nodes 0'
    ) {
        [scriptblock]::Create($_) | Should -Throw
        { Get-WiberTopic } | Should -Throw -ErrorId 'NotConnected,*'
    }

    It 'has the same effect on a clean-up as an earlier <_>' -ForEach 'Stop-WiberCluster -Force', 'Import-Module $module -Force' {
        $session = Start-Pipeline $cluster.Config @"
            `$module = '$(Get-ModulePath)'
            Start-WiberCluster -Ephemeral -Nodes 1 -Timeout 60 -ErrorAction Stop
            $_
            try { Stop-WiberCluster -WhatIf } catch { `$_.FullyQualifiedErrorId }
"@
        Wait-Until { $session.Running.IsCompleted } 'the clean-up' 180
        "$($session.Output)" | Should -BeLike 'NotConnected,*'
        $null = Stop-Pipeline $session
    }

    It 'is not caused by <_>' -ForEach @(
        'Start-WiberCluster -Ephemeral -WhatIf', 'Connect-WiberCluster -PassThru | Select-Object -First 1'
        'Start-WiberCluster -Config $cluster.Config -Nodes 2 -ErrorAction Ignore'
    ) {
        $null = Invoke-Expression $_
        (Get-WiberTopic jobs).Topic | Should -Be jobs
    }
}

Describe 'A piped object' {
    BeforeAll {
        $handlers = 'first', 'second' | ForEach-Object { Get-WiberTopic jobs | Register-WiberHandler -ScriptBlock { throw } -Queue $_ -Attempts 1 }
        Wait-Until { @((Get-WiberConsumerGroup).Dead -eq 1).Count -eq 2 } 'the dead letters' 120
        Get-WiberTopic jobs | Get-WiberHandler | Unregister-WiberHandler
        $null = New-WiberTopic two -Partitions 2
        0, 1 | Send-WiberMessage two -Partition { $_ }
        $null = Receive-WiberMessage two -Group readers
    }

    It 'never passes its name for that of another kind, in any cmdlet' {
        $stranger = [Wiber.PowerShell.Cluster.WiberCluster]@{ Name = 'stranger'; Config = $cluster.Config; Nodes = $cluster.Nodes }
        foreach ($cmdlet in $cmdlets.Where({ $_.Parameters.Token })) {
            $selector = $cmdlet.ParameterSets[0].Parameters.Where({
                    $_.ValueFromPipelineByPropertyName -and ($_.ValueFromPipeline -or 'Name' -in @($_.Aliases; $_.Name))
                })[0]
            if ($selector) {
                $arguments = Get-DryArgument $cmdlet -Except $selector.Name
                $problem = try { $null = $stranger | & $cmdlet @arguments -ErrorAction Stop } catch { $_ }
                if ($selector.IsMandatory) {
                    "$problem" | Should -Match 'the piped cluster "stranger" does not name' -Because $cmdlet
                }
                else {
                    "$problem" | Should -Not -Match 'stranger' -Because $cmdlet
                }
            }
        }

        { Get-WiberConsumerGroup first | Remove-WiberTopic -WhatIf -ErrorAction Stop } | Should -Throw '*does not name a topic*'
    }

    It 'selects <Expected> in <Line>' -ForEach @(
        @{ Line = 'Get-WiberCluster | Get-WiberNode'; Expected = 'n1' }
        @{ Line = '$cluster, "two" | Get-WiberTopic'; Expected = 'jobs jobs.dead two two' }
        @{ Line = '$cluster | Get-WiberTopic -Topic { "two" }'; Expected = 'two' }
        @{ Line = 'Get-WiberTopic jobs | Get-WiberConsumerGroup'; Expected = 'first second' }
        @{ Line = 'Get-WiberConsumerGroup readers | Get-WiberTopic'; Expected = 'two' }
        @{ Line = '(Get-WiberConsumerGroup second, readers | Get-WiberDeadLetter).Group'; Expected = 'second' }
        @{ Line = '($handlers[0] | Get-WiberDeadLetter).Group'; Expected = 'first' }
        @{ Line = '(Get-WiberTopic jobs | Get-WiberDeadLetter).Group'; Expected = 'first second' }
        @{ Line = '(Get-WiberTopic | Get-WiberDeadLetter).Group'; Expected = 'first second' }
    ) {
        "$(Invoke-Expression $Line | ForEach-Object ToString | Sort-Object)" | Should -Be $Expected
    }

    It 'keeps its kind when it is deserialized' {
        Get-WiberConsumerGroup first | Export-Clixml TestDrive:/queue.xml
        (Import-Clixml TestDrive:/queue.xml | Get-WiberDeadLetter).Group | Should -Be first
    }

    It 'resets one partition, or the topics of a group' {
        $group = Get-WiberConsumerGroup readers
        ($group.Partitions[1] | Reset-WiberConsumerGroup readers -To Earliest -Confirm:$false -PassThru).Lag | Should -Be 1
        ($group | Reset-WiberConsumerGroup -To Earliest -Confirm:$false -PassThru).Lag | Should -Be 2
    }
}

Describe 'Export and import' {
    It 'is tested for every pair of Get and New' {
        # Tokens.Tests.ps1 covers tokens. Get-WiberCluster returns a status: the settings are in cluster.toml.
        $cmdlets.Where({ $_.Verb -eq 'New' -and "Get-$($_.Noun)" -in $cmdlets.Name }).Noun | Should -Be WiberCluster, WiberToken, WiberTopic
    }

    It 'keeps every setting of a topic' {
        $settings = @{
            Partitions = 3; Retention = '36h'; RetentionBytes = 5GB; RetentionMessages = 7; MessageBytesMax = 999; Acks = 'Leader'
            Compact = $true; TombstoneRetention = '2d'; CompactionLag = '1500ms'; KeyHash = 'Murmur2'
        }
        Get-OwnParameter New-WiberTopic | Where-Object Name -NotIn Topic, Config, Token, RequestTimeout |
            ForEach-Object Name | Should -BeIn @($settings.Keys)
        $topics = @(New-WiberTopic all @settings; New-WiberTopic plain; New-WiberTopic keyed -Compact)
        $csv = $topics | ConvertTo-Csv
        foreach ($source in ($csv | ConvertFrom-Csv), $topics) {
            $topics | Remove-WiberTopic -Confirm:$false
            $source | New-WiberTopic -WarningAction Stop | ConvertTo-Csv | Should -Be $csv
        }

        ('Topic,Compact', 'yes,True', 'no,False' | ConvertFrom-Csv | New-WiberTopic).CleanupPolicy | Should -Be compact, delete
    }

    It 'warns once if the rows select another cluster' {
        $rows = 'a', 'b' | ForEach-Object { [pscustomobject]@{ Topic = $_; Config = "$($cluster.Nodes[0].Uri)" } }
        @($rows | New-WiberTopic -WhatIf 3>&1) -match 'Config column' | Should -HaveCount 1
    }
}
