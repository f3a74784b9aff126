# What goes wrong is told with stable ids, fitting categories, the thing it is about, and what to do.

BeforeDiscovery {
    $cases = @(
        @{ Command = { Get-WiberTopic nope }; Id = 'UnknownTopic'; Category = 'ObjectNotFound'; Target = 'nope' }
        @{ Command = { Receive-WiberMessage nope }; Id = 'UnknownTopic'; Category = 'ObjectNotFound'; Target = 'nope' }
        @{ Command = { Get-WiberMessage nope }; Id = 'UnknownTopic'; Category = 'ObjectNotFound'; Target = 'nope' }
        @{ Command = { Send-WiberMessage 'no/slash' x }; Id = 'InvalidTopic'; Category = 'InvalidArgument'; Target = 'x' }
        @{ Command = { New-WiberTopic 'two words' }; Id = 'InvalidTopic'; Category = 'InvalidArgument'; Target = 'two words' }
        @{ Command = { New-WiberTopic there -Partitions 2 }; Id = 'TopicExists'; Category = 'ResourceExists'; Target = 'there' }
        @{ Command = { Set-WiberTopic there }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = $null }
        @{ Command = { Set-WiberTopic nope -Partitions 2 }; Id = 'UnknownTopic'; Category = 'ObjectNotFound'; Target = 'nope' }
        @{ Command = { Remove-WiberTopic nope -Confirm:$false }; Id = 'UnknownTopic'; Category = 'ObjectNotFound'; Target = 'nope' }
        @{ Command = { Get-WiberMessage there -Offset 99 }; Id = 'UnknownMessage'; Category = 'ObjectNotFound'; Target = 'there' }
        @{ Command = { Get-WiberMessage there -Last 1 -From Earliest }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = 1 }
        @{ Command = { Remove-WiberMessage there 99 -Confirm:$false }; Id = 'UnknownMessage'; Category = 'ObjectNotFound'; Target = 'there[0]@99' }
        @{ Command = { Send-WiberMessage there x -Partition 7 }; Id = 'UnknownPartition'; Category = 'ObjectNotFound'; Target = 'x' }
        @{ Command = { Send-WiberMessage there $null }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = $null }
        @{ Command = { Send-WiberMessage there '{' -ContentType application/json }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = '{' }
        @{ Command = { $headers = @{ 1 = 'a' }; $headers['1'] = 'b'; Send-WiberMessage there x -Headers $headers }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = $null }
        @{ Command = { Get-WiberMessage there -Offset 0 -Sender ana }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = 0 }
        @{ Command = { Get-WiberMessage there -Offset 0 -Last 1 }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = 0 }
        @{ Command = { Receive-WiberMessage there -Consistency Leader -Wait -Timeout 1 }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = 'Leader' }
        @{ Command = { Receive-WiberMessage there -Consistency Leader -Group g }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = 'Leader' }
        @{ Command = { Connect-WiberCluster -Uri 127.0.0.1:1 -Config x.toml }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = 'x.toml' }
        @{ Command = { Get-WiberTopic -Config 'http://a:1, http://:2' }; Id = 'InvalidArgument'; Category = 'InvalidArgument'; Target = 'http://:2' }
        @{ Command = { 1..65 | ForEach-Object { [pscustomobject]@{ Topic = "wide$_"; Payload = 'x' } } | Send-WiberMessage -WhatIf }; Id = 'TooManyTargets'; Category = 'LimitsExceeded'; Target = $null }
        @{ Command = { Get-WiberConsumerGroup nope }; Id = 'UnknownGroup'; Category = 'ObjectNotFound'; Target = 'nope' }
        @{ Command = { Get-WiberNode n9 }; Id = 'UnknownNode'; Category = 'ObjectNotFound'; Target = 'n9' }
        @{ Command = { Stop-WiberNode n9 }; Id = 'UnknownNode'; Category = 'ObjectNotFound'; Target = 'n9' }
        @{ Command = { Move-WiberLeader n9 }; Id = 'UnknownNode'; Category = 'ObjectNotFound'; Target = 'n9' }
        @{ Command = { Remove-WiberNode n9 -Confirm:$false }; Id = 'InvalidNode'; Category = 'InvalidArgument'; Target = 'n9' }
        @{ Command = { Get-WiberLog n9 }; Id = 'UnknownNode'; Category = 'ObjectNotFound'; Target = 'n9' }
        @{ Command = { Wait-WiberCluster -AllNodes -Timeout 0 -Config $env:WIBER_TEST_DOWN }; Id = 'Timeout'; Category = 'OperationTimeout'; Target = $null }
        @{ Command = { Get-WiberTopic -Config $env:WIBER_TEST_DOWN -RequestTimeout 300ms }; Id = 'Unreachable'; Category = 'ConnectionError'; Target = $null }
        @{ Command = { Connect-WiberCluster -Uri 127.0.0.1:1 }; Id = 'Unreachable'; Category = 'ConnectionError'; Target = $null }
        @{ Command = { Get-WiberNode -Config ./nowhere.toml }; Id = 'InvalidConfig'; Category = 'InvalidData'; Target = $null }
        @{ Command = { Export-WiberDiagnostic $env:WIBER_TEST_DOWN }; Id = 'FileExists'; Category = 'ResourceExists'; Target = $null }
    )
}

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    New-WiberTopic there | Out-Null
    $env:WIBER_TEST_DOWN = Join-Path $TestDrive 'down.toml'
    Set-Content $env:WIBER_TEST_DOWN "[cluster]`nname = `"down`"`n[[node]]`nid = `"n1`"`nhost = `"127.0.0.1`"`nport = 1`n"
}

AfterAll {
    $env:WIBER_TEST_DOWN = $null
    Stop-ScenarioCluster $cluster
}

Describe 'An error' {
    AfterEach {
        Connect-WiberCluster -Config $cluster.Config
    }

    It 'of <Command> is <Id>' -ForEach $cases {
        $errors = @()
        try {
            & $Command -ErrorAction SilentlyContinue -ErrorVariable +errors 2>&1 | ForEach-Object {
                if ($_ -is [System.Management.Automation.ErrorRecord]) {
                    $errors += $_
                }
            }
        }
        catch {
            $errors += $_
        }

        $errors | Should -Not -BeNullOrEmpty
        $errors[0].FullyQualifiedErrorId | Should -BeLike "$Id,Wiber.PowerShell.*"
        $errors[0].CategoryInfo.Category | Should -Be $Category
        $errors[0].ErrorDetails.RecommendedAction | Should -Not -BeNullOrEmpty
        if ($null -ne $Target) {
            $errors[0].TargetObject | Should -Be $Target
        }
    }

    It 'of <_> names the file and the remedy if the local cluster is stopped' -ForEach @(
        'Get-WiberTopic', 'Send-WiberMessage a b', 'Receive-WiberMessage a', 'Receive-WiberMessage a -Group g -ManualCommit', 'Get-WiberTime'
        'Register-WiberHandler a { } -Group g', 'Wait-WiberCluster -Timeout 0'
    ) {
        $command = "$_ -Config `$env:WIBER_TEST_DOWN -RequestTimeout 100ms -ErrorAction Stop"
        $seen = try { & ([scriptblock]::Create($command)) } catch { $_ }
        "$seen" | Should -BeLike "*no node of $env:WIBER_TEST_DOWN is running*Start-WiberCluster -Config '$env:WIBER_TEST_DOWN'"
    }

    It 'does not suggest a start while a node is running' {
        $seen = try { Invoke-WiberRequest nobody x -TimeoutSeconds 1 -ErrorAction Stop } catch { $_ }
        $seen.CategoryInfo.Category | Should -Be 'OperationTimeout'
        "$seen" | Should -Not -BeLike '*Start-WiberCluster*'
    }

    It 'of one thing does not keep the others from their turn' {
        $errors = $null
        $found = 'there', 'nope', 'there' | Get-WiberTopic -ErrorAction SilentlyContinue -ErrorVariable errors
        $found | Should -HaveCount 2
        $errors | Should -HaveCount 1
    }

    It 'can be caught by the type of its exception' {
        $code = try {
            Get-WiberTopic nope -ErrorAction Stop
        }
        catch [Wiber.Client.Api.WiberApiException] {
            $_.Exception.Code
        }

        $code | Should -Be 'unknown_topic'
    }

    It 'of a wrong argument names the argument and what it may be' {
        { Receive-WiberMessage there -From yesterday } | Should -Throw '*Earliest, Latest or a non-negative offset*'
        { Receive-WiberMessage there -Timeout soon } | Should -Throw '*5 (seconds), 500ms*'
        { Receive-WiberMessage there -Since later } | Should -Throw '*an age such as 90s*'
        { Connect-WiberCluster -Uri 'ftp://x' } | Should -Throw '*not a node address*'
    }
}

Describe 'What loses data' {
    It 'asks first: <_> has a high impact' -ForEach 'Remove-WiberTopic', 'Remove-WiberMessage', 'Remove-WiberConsumerGroup', 'Remove-WiberNode', 'Reset-WiberConsumerGroup' {
        $type = (Get-Command $_).ImplementingType
        $type.GetCustomAttributes($true).Where({ $_ -is [System.Management.Automation.CmdletAttribute] }).ConfirmImpact | Should -Be 'High'
    }

    It 'does nothing with -WhatIf' {
        Remove-WiberTopic there -WhatIf
        (Get-WiberTopic there).Topic | Should -Be 'there'
    }
}

# The binding rules of docs/reference/powershell.md. The tests walk all cmdlets, so a new one must follow them too.
Describe 'Binding' {
    BeforeAll {
        $cmdlets = Get-Command -Module Wiber -CommandType Cmdlet
        Send-WiberMessage jobs work

        # Returns placeholders for the mandatory parameters of a cmdlet, and -WhatIf if it has that.
        function Get-DryArgument {
            param([Management.Automation.CmdletInfo] $Cmdlet, [string] $Except)
            $arguments = $Cmdlet.Parameters.WhatIf ? @{ WhatIf = $true } : @{}
            $set = $Cmdlet.ParameterSets | Sort-Object IsDefault -Descending -Top 1
            foreach ($parameter in $set.Parameters.Where({ $_.IsMandatory -and $_.Name -ne $Except })) {
                $arguments[$parameter.Name] = $placeholders[$parameter.ParameterType.Name] ?? ($parameter.Name -eq 'Resource' ? 'topics' : '1')
            }

            $arguments
        }

        $placeholders = @{ ScriptBlock = { }; ApiRole = 'Read'; 'WiberMessage[]' = Get-WiberMessage jobs }
    }

    Context 'A null or empty selector' {
        AfterEach {
            Connect-WiberCluster -Config $cluster.Config
        }

        It 'is rejected by every parameter of every cmdlet' {
            $noSelectors = '^(Send-Wiber|Invoke-WiberRequest)\w* -(?!Topic)|^New-WiberCluster -Name|^New-WiberSchedule -(Payload|Key|Headers|ContentType)|' +
                '^Start-WiberJob -(InputObject|Key|Delay|At)$|' +
                '-(Token|ToToken|Credential|Setting|HostName|Address|Member|DeadLetterTopic|Acks|KeyHash|Retention\w+|Tail|LogLines|PayloadBytes)$'
            $seen = [Collections.Generic.HashSet[int]]::new()
            $accepted = foreach ($cmdlet in $cmdlets) {
                foreach ($parameter in (Get-OwnParameter $cmdlet).Where({ -not $_.SwitchParameter -and "$cmdlet -$($_.Name)" -notmatch $noSelectors })) {
                    if (-not $parameter.IsDynamic -and -not $seen.Add($cmdlet.ImplementingType.GetMember($parameter.Name)[0].MetadataToken)) {
                        continue
                    }

                    foreach ($value in $null, '', ($parameter.ParameterType -eq [Collections.IDictionary] ? @{} : @())) {
                        # PowerShell reports the unknown parameter last, so no cmdlet runs.
                        $argument = @{ $parameter.Name = $value }
                        $rejected = try { & $cmdlet @argument -Unknown } catch { $_.Exception.ParameterName }

                        # A key can be empty, and a restore can keep no token. The topic of an empty row is checked after binding.
                        $isValid = $null -ne $value -and "$cmdlet -$($parameter.Name)" -match '-Wiber(Message|DeadLetter) -Key$| -KeepTokens$|^Send-WiberMessage -Topic$'
                        if ($rejected -ne $parameter.Name -and -not $isValid) {
                            "$cmdlet -$($parameter.Name) $(ConvertTo-Json $value)"
                        }
                    }
                }
            }

            $seen.Count | Should -BeGreaterThan 100
            $accepted -join "`n" | Should -BeNullOrEmpty
            { 1 | Send-WiberMessage '' } | Should -Throw '-Topic is null or empty'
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
            $(try { Invoke-Expression "$_ -ErrorAction Stop" } catch { "$_" }) | Should -Match 'null or empty|does not name a node|returned no value'
        }
    }

    Context 'A failed start or connect' {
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
                $arguments = (Get-DryArgument $cmdlet) + ($cmdlet.Name -eq 'Set-WiberTopic' ? @{ Partitions = 1 } : @{})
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

    Context 'A piped object' {
        BeforeAll {
            New-PlainQueue first, second jobs
            $handlers = 'first', 'second' | ForEach-Object { Register-WiberHandler $_ { throw } -Attempts 1 }
            Wait-Until { @((Get-WiberConsumerGroup first, second).Dead -eq 1).Count -eq 2 } 'the dead letters' 120
            Get-WiberTopic jobs | Get-WiberHandler | Unregister-WiberHandler
            $null = New-WiberTopic two -Partitions 2
            0, 1 | Send-WiberMessage two -Partition { $_ }
            Receive-WiberMessage two -Group readers | Out-Null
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
            @{ Line = '$cluster, "two" | Get-WiberTopic | Where-Object Topic -Match "^(jobs|two)"'; Expected = 'jobs two two' }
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

        It 'is accepted only by the destructive cmdlets for its own kind' {
            $job = Get-WiberJob first -State Dead
            $group = Get-WiberConsumerGroup readers
            $ofMessage = 'Remove-WiberMessage'
            $ofJob = "$ofMessage|(Stop|Restart)-WiberJob"
            $ofGroup = '\w+-WiberConsumerGroup'
            $ofTopic = '\w+-WiberTopic'

            # These cmdlets have no selector, and take only the object's Config.
            $ofCluster = '\w+-Wiber(Cluster|Backup|Fault|Timestamp)'
            $pairs = @(
                @($job, $ofJob), @(($job | ConvertTo-Csv | ConvertFrom-Csv), $ofJob), @(($job | Select-Object Topic, Queue, Id), 'none'),
                @((Get-WiberMessage jobs -Last 1), $ofMessage), @((Get-WiberDeadLetter jobs.dead)[0], $ofMessage),
                @((Receive-WiberMessage two -Group pairs -WhatIf)[0], "$ofMessage|(Suspend|Deny)-WiberMessage"),
                @((Send-WiberMessage paired x -PassThru), $ofMessage), @((Send-WiberMessage paired x -Delay 1h -PassThru), $ofMessage),
                @((Get-WiberMessage wiber.delayed -Last 1), $ofMessage), @((Get-WiberTopic jobs), "$ofTopic|$ofCluster"),
                @($group, "$ofGroup|$ofCluster"), @($handlers[0], "$ofGroup|$ofTopic|$ofCluster"),
                @((Get-WiberNode), "\w+-Wiber(Node|Clock|Service)|$ofCluster"), @((Get-WiberCluster), "\w+-Wiber(Node|Clock|Service)|$ofCluster"),
                @((New-WiberSchedule paired '0 2 * * *' paired x -Paused), "\w+-WiberSchedule|$ofCluster")
            )

            # Every other output type gets a stand-in with its properties, whose values name things that exist.
            $values = @{ Config = $cluster.Config; Topic = 'jobs'; Topics = 'jobs'; Group = 'readers'; Id = 'n1'; Node = 'n1'; Name = 'paired' }
            $covered = $pairs.ForEach({ $_[0].GetType() })
            foreach ($type in $cmdlets.OutputType.Type | Sort-Object FullName -Unique | Where-Object { $_ -like 'Wiber.*' -and $_ -notin $covered }) {
                $row = [pscustomobject] @{ PSTypeName = $type.FullName }
                foreach ($property in $type.GetProperties().Name) {
                    $row | Add-Member ScriptProperty $property ([scriptblock]::Create("'$($values[$property] ?? 1)'"))
                }

                $own = switch -Regex ($type.Name) {
                    'Token|Quota' { '\w+-Wiber(Token|Quota|Usage)' }
                    'Worker|Transaction' { "\w+-$_" }
                    'QueuePolicy' { $ofGroup }
                    'MirrorCheck' { $ofTopic }
                    default { ($row.Id ?? $row.Node) ? '\w+-Wiber(Node|Clock|Service)' : 'none' }
                }
                $pairs += , @($row, "$own|$ofCluster")
            }

            $destructive = $cmdlets.Where({
                    $_.Parameters.WhatIf -and $_.Verb -match '^(Remove|Reset|Stop|Restart|Suspend|Set|Clear|Revoke|Un\w+|Disconnect|Limit)$'
                })
            $accepted = foreach ($cmdlet in $destructive) {
                $arguments = Get-DryArgument $cmdlet
                'Topic', 'Group', 'Queue', 'Id', 'Name', 'Offset', 'InputObject', 'TransactionalId', 'Number' | ForEach-Object { $arguments.Remove($_) }
                foreach ($pair in $pairs.Where({ $cmdlet.Name -notmatch "^($($_[1]))$" })) {
                    try { $pair[0] | & $cmdlet @arguments -ErrorAction SilentlyContinue -ErrorVariable rejection } catch { $rejection = $_ }
                    if (-not $rejection) { "$($pair[0].PSTypeNames[0]) | $cmdlet" }
                }
            }
            $destructive.Count | Should -BeGreaterThan 25
            $accepted -join "; " | Should -BeNullOrEmpty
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

    Context 'Export and import' {
        It 'is tested for every pair of Get and New' {
            # Tokens.Tests.ps1 covers tokens. Get-WiberCluster returns a status: the settings are in cluster.toml.
            $cmdlets.Where({ $_.Verb -eq 'New' -and "Get-$($_.Noun)" -in $cmdlets.Name }).Noun | Should -Be WiberCluster, WiberSchedule, WiberToken, WiberTopic
        }

        It 'keeps every setting of a schedule' {
            $schedules = @(
                New-WiberSchedule full '0 9 * 2 MON#5' timed ([byte[]](0, 255)) -TimeZone Asia/Tokyo -Missed All -Key k -Headers @{ a = 'b' } -Paused
                New-WiberSchedule json '0 9 * 2 MON#5' timed @{ Days = 7 }
                New-WiberSchedule plain '0 9 * 2 MON#5' timed
            )
            $csv = $schedules | ConvertTo-Csv
            foreach ($source in ($csv | ConvertFrom-Csv), $schedules) {
                $schedules | Remove-WiberSchedule -Confirm:$false
                $source | New-WiberSchedule | ConvertTo-Csv | Should -Be $csv
            }
            "$(($schedules[0] | New-WiberSchedule -Payload new -Force).Message)" | Should -BeLike '*"key":"k"*"a":"b"*"payload":"new"*'
            "$(($schedules[1] | New-WiberSchedule -Key new -Force).Message)" | Should -BeLike '*"key":"new"*"Days":7*'
        }

        It 'keeps every setting of a topic' {
            $settings = @{
                Partitions = 3; Retention = '36h'; RetentionBytes = 5GB; RetentionMessages = 7; MessageBytesMax = 999; Acks = 'Leader'
                Compact = $true; TombstoneRetention = '2d'; CompactionLag = '1500ms'; KeyHash = 'Murmur2'; DeleteFinished = $false
            }
            Get-OwnParameter New-WiberTopic | Where-Object Name -NotIn Topic, Config, Token, RequestTimeout, Timeout |
                ForEach-Object Name | Should -BeIn @($settings.Keys)
            $topics = @(New-WiberTopic all @settings; New-WiberTopic plain; New-WiberTopic keyed -Compact; New-WiberTopic work -DeleteFinished)
            $topics.DeleteFinished | Should -Be $false, $false, $false, $true
            $csv = $topics | ConvertTo-Csv
            foreach ($source in ($csv | ConvertFrom-Csv), $topics) {
                $topics | Remove-WiberTopic -Confirm:$false
                $source | New-WiberTopic -WarningAction Stop | ConvertTo-Csv | Should -Be $csv
            }

            ('Topic,Compact', 'yes,True', 'no,False' | ConvertFrom-Csv | New-WiberTopic).CleanupPolicy | Should -Be compact, delete
        }

        It 'rejects rows that select another cluster' {
            $rows = 'a', 'b' | ForEach-Object { [pscustomobject]@{ Topic = $_; Config = "$($cluster.Nodes[0].Uri)" } }
            @($rows | New-WiberTopic -ErrorAction Continue 2>&1) -match 'Config column.*-Config' | Should -HaveCount 2
            ($rows | New-WiberTopic -Config $cluster.Config).Topic | Should -Be a, b
        }
    }
}
