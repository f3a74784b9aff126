# What a job's sender passes is what its handler receives. Anything else is rejected, or causes a warning.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    Import-Module (Get-ModulePath) -Global
    $global:ProgressPreference = 'SilentlyContinue'
    $cluster = Start-WiberCluster -Ephemeral -Nodes 1 -Kafka -Timeout 60 -PassThru -ErrorAction Stop
    Push-Location $TestDrive

    function Invoke-Cli {
        $program, $first = Get-CliCommand
        $arguments = @($first | Where-Object { $_ }) + @('--config', $cluster.Config) + $args
        if ($MyInvocation.ExpectingInput) { $input | & $program @arguments } else { & $program @arguments }
    }
}

AfterAll {
    Pop-Location
    Stop-ScenarioCluster $cluster
}

Describe 'The same values' -Tag NotOnWine {
    It 'arrive from five senders at three kinds of handlers' -Skip:($IsWindows -or -not $env:WIBER_VALUE_SERVICE) {
        $text = '2020-01-02T03:04:05Z'
        $values = [pscustomobject] @{
            Name = 'Zoë'; Big = 9007199254740993; Flag = $true; When = [datetime]::new(2020, 1, 2, 3, 4, 5, [DateTimeKind]::Utc)
            Span = New-TimeSpan -Minutes 90; Text = $text; Map = @{ a = 1 }
        }
        $json = "{`"Name`":`"Zoë`",`"Big`":9007199254740993,`"Flag`":true,`"When`":`"$text`",`"Span`":`"01:30:00`",`"Text`":`"$text`",`"Map`":{`"a`":1}}"
        $handlers = 'powershell', 'program', 'csharp'
        $uri = (Get-WiberNode).Uri
        foreach ($handler in $handlers) {
            $null = New-WiberQueue "$handler.object" -Attempts 1
            $null = New-WiberQueue "$handler.text" -Attempts 1
            $null = Start-WiberJob "$handler.object" $values -Key powershell
            $null = Start-WiberJob "$handler.text" $text -Key powershell
            $null = Invoke-Cli queue start "$handler.object" $json --content-type application/json --key cli
            $null = Invoke-Cli queue start "$handler.text" $text --key cli
            $null = Invoke-Cli send "$handler.object" $json --content-type application/json --key kafka --kafka $cluster.Kafka
            $null = Invoke-Cli send "$handler.text" $text --key kafka --kafka $cluster.Kafka
            foreach ($post in @{ object = $json; text = "`"$text`"" }.GetEnumerator()) {
                $null = Invoke-RestMethod -NoProxy -Method Post "${uri}v1/queues/$handler.$($post.Key)/jobs" `
                    -ContentType 'application/json; charset=utf-8' -Body "{`"key`":`"http`",`"payload`":$($post.Value)}"
            }
        }

        $program, $first = Get-CliCommand
        $workers = foreach ($kind in 'object', 'text') {
            $null = Register-WiberHandler "powershell.$kind" { $_.Payload }
            Start-Process $program -PassThru -RedirectStandardError "$kind.log" -RedirectStandardOutput "$kind.out" -ArgumentList (
                "$first queue run program.$kind --stdin -n 5 --config `"$($cluster.Config)`" -- cat")
        }
        $start = [Diagnostics.ProcessStartInfo]::new('dotnet', [string[]] (@($env:WIBER_VALUE_SERVICE, "$uri") + $handlers))
        $start.RedirectStandardInput = $true
        $service = [Diagnostics.Process]::Start($start)
        try {
            $received = foreach ($handler in $handlers) {
                foreach ($kind in 'object', 'text') {
                    Wait-Until { @(Get-WiberJob "$handler.$kind" -State Done, Dead).Count -eq 5 } -For "the jobs of $handler.$kind"
                    Get-WiberJob "$handler.$kind" -State Done, Dead | ForEach-Object {
                        @{ Handler = $handler; Kind = $kind; Sender = $_.Key ?? $_.Id; Value = $_ | Receive-WiberJob -ErrorAction Stop }
                    }
                }
            }
        }
        finally {
            $service.StandardInput.Close()
            $service.WaitForExit()
            $workers | Stop-Process -ErrorAction Ignore
            Get-WiberHandler | Unregister-WiberHandler
        }

        foreach ($each in $received) {
            $because = "$($each.Sender) sent it to $($each.Handler)"
            $value = $each.Value
            if ($each.Kind -eq 'text') {
                $value | Should -BeOfType string -Because $because
                $value | Should -BeExactly ($each.Handler -eq 'program' -and $each.Sender -eq 'csharp' ? "`"$text`"" : $text) -Because $because
            }
            elseif ($each.Handler -eq 'program') {
                $value.Replace('\u00EB', 'ë') | Should -Be $json -Because $because
            }
            else {
                $isTyped = $each.Handler -eq 'csharp' -or $each.Sender -in 'powershell', 'csharp'
                "$($value.Name) $($value.Big) $($value.Flag) $($value.Map.a)" | Should -BeExactly 'Zoë 9007199254740993 True 1' -Because $because
                $value.When, $value.Span, $value.Text | ForEach-Object { $_.GetType().Name } |
                    Should -Be ($isTyped ? 'DateTime', 'TimeSpan', 'String' : 'String', 'String', 'String') -Because $because
                $value.When | Should -Be ($isTyped ? $values.When.ToLocalTime() : $text) -Because $because
                $value.Map -is [hashtable] | Should -Be $isTyped -Because $because
            }
        }

        $received.Count | Should -Be 30
    }
}

Describe 'A job' {
    BeforeEach {
        $queue = "q$((New-Guid).ToString('n'))"
        $null = New-WiberQueue $queue -Attempts 1
    }

    AfterEach {
        Get-WiberHandler | Unregister-WiberHandler
    }

    It 'keeps the type of <Expected>, alone and in an array' -Tag InProcess -ForEach @(
        @{ Value = [datetime] '2020-01-02 03:04:05.678'; Expected = 'DateTime' }
        @{ Value = [datetimeoffset] '2020-01-02T03:04:05+02:00'; Expected = 'DateTimeOffset' }
        @{ Value = [dateonly] '2020-01-02'; Expected = 'DateOnly' }
        @{ Value = [timeonly] '03:04'; Expected = 'TimeOnly' }
        @{ Value = [timespan] '-1.02:03:04'; Expected = 'TimeSpan' }
        @{ Value = [guid] '9284ac81-fc77-47e7-86b1-a2c0156d4c3d'; Expected = 'Guid' }
        @{ Value = [version] '1.10'; Expected = 'Version' }
        @{ Value = [uri] 'https://example.com/a?b'; Expected = 'SentUri' }
    ) {
        $null = Register-WiberHandler $queue { $_.Payload | ForEach-Object { "$($_.GetType().Name) $($_ -eq $using:Value)" } }
        $Value, @(1, $Value, $Value, 'x') | Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 60 | Select-Object -Index 0, 2, 3, 4 |
            Should -Be "$Expected True", "$Expected True", "$Expected True", 'String False'
    }

    It 'formats a date as it was stored, unless the script specifies a format' {
        $null = Register-WiberHandler $queue { $day = $_.Payload.Day; $day.ToString(); '{0} {0:yyyy}' -f $day; $day.ToString('MM'); "$($_.Payload)" }
        Start-WiberJob $queue ([pscustomobject] @{ Day = [datetime] '2020-01-02' }) | Receive-WiberJob -Wait -Timeout 60 |
            Should -Be '2020-01-02T00:00:00', '2020-01-02T00:00:00 2020', '01', '{"Day":"2020-01-02T00:00:00"}'
    }

    It 'converts its values as PowerShell converted their text' -Tag Isolated {
        $null = Register-WiberHandler $queue {
            $sent = $_.Payload
            $sent.Dates | ForEach-Object { ([datetime] $_).Ticks -eq ([datetime] $_.ToString()).Ticks; (Get-Date) -gt $_ }
            $sent.Dates[0].Kind -eq 'Local'
            $sent.Table[1] -eq 'a'
        }
        $dates = [datetime]::UtcNow.AddMinutes(-1), [datetimeoffset] '2020-01-02T03:04:05+02:00', [dateonly] '2020-01-02'
        Start-WiberJob $queue @{ Dates = $dates; Table = @{ 1 = 'a' } } |
            Receive-WiberJob -Wait -Timeout 60 | Should -Be (@($true) * 8)
    }

    It 'keeps the instant of a time with an offset, even at midnight, and the day of one without' -Tag InProcess {
        $dates = '2026-03-04T00:00:00+14:00', '2026-03-04T00:00:00-12:00', '2026-03-04T00:00:00Z', '2026-03-04T00:00:00'
        $expected = @($dates[0..2].ForEach({ ([datetimeoffset] $_).LocalDateTime.ToString('s') })) + $dates[3]
        Set-Content job.ps1 'param($Typed, [datetime[]] $Cells) ($Typed + $Cells).ForEach{ $_.ToString("s") }'
        $null = Register-WiberHandler $queue -FilePath job.ps1 -InProcess
        Send-WiberMessage $queue @{ Typed = $dates; Cells = $dates } -Headers @{ 'wiber-types' = '{"Typed":["DateTime"]}' } -PassThru |
            Receive-WiberJob $queue -Wait -Timeout 60 | Should -Be ($expected * 2)
    }

    It 'keeps the escapes of an address' {
        $null = Register-WiberHandler $queue { "$($_.Payload.a) $($_.Payload.a.Host)" }
        Send-WiberMessage $queue @{ a = 'https://example.com/a%20b' } -Headers @{ 'wiber-types' = '{"a":"Uri"}' } -PassThru |
            Receive-WiberJob $queue -Wait -Timeout 60 | Should -Be 'https://example.com/a%20b example.com'
    }

    It 'binds its dates to the parameters of a script by their text' -Tag InProcess {
        Set-Content job.ps1 'param([string[]] $Days, [timespan] $At) "$Days $At"'
        $null = Register-WiberHandler $queue -FilePath job.ps1 -InProcess
        Start-WiberJob $queue @{ Days = @([datetime] '2020-01-02'); At = [timeonly] '03:04' } | Receive-WiberJob -Wait -Timeout 60 |
            Should -Be '2020-01-02T00:00:00 03:04:00'
    }

    It 'passes a hashtable that also works like an object' -Tag Isolated {
        $null = Register-WiberHandler $queue {
            $table = $_.Payload
            $table['z'], $table.Z, $table.ContainsKey('A'), $table.Count, "$($table.Keys)", "$($table.psobject.Properties.Name)", "$table" -join '|'
            $table | & { param([Parameter(ValueFromPipelineByPropertyName)] $A) process { $A } }
            & { param($A) $A } @table
            $table.A = 3
            ($table | ConvertTo-Csv) + ($table | ConvertTo-Json -Compress) -join ' '
        }
        Start-WiberJob $queue ([ordered] @{ Z = 1; M = 'x'; A = 2 }) | Receive-WiberJob -Wait -Timeout 60 |
            Should -Be '1|1|True|3|Z M A|Z M A|{"Z":1,"M":"x","A":2}', 2, 2, '"Z","M","A" "1","x","3" {"Z":1,"M":"x","A":3}'
    }

    It 'ignores types that do not fit the payload: <_>' -ForEach '{', '{"a":"DateTime"}', '[[]]', '{"a":{"":7}}' {
        $null = Register-WiberHandler $queue { $_.Payload.a }
        Send-WiberMessage $queue @{ a = 'text' } -Headers @{ 'wiber-types' = $_ } -PassThru | Receive-WiberJob $queue -Wait -Timeout 60 |
            Should -Be text
    }

    It 'reads a <_> unless its day and month can swap' -ForEach 'DateTime', 'DateTimeOffset', 'DateOnly' {
        $null = Register-WiberHandler $queue { $_.Payload.a.ForEach({ $_.GetType().Name }) }
        $dates = '04.03.2026', '03/04/2026', '4 3 2026', '2026-03-04', '2026/03/04', 'Wed, 04 Mar 2026'
        Send-WiberMessage $queue @{ a = $dates } -Headers @{ 'wiber-types' = "{`"a`":[`"$_`"]}" } -PassThru |
            Receive-WiberJob $queue -Wait -Timeout 60 | Should -Be String, String, String, $_, $_, $_
    }

    It 'keeps the dates of a long list in which some are missing' {
        $null = Register-WiberHandler $queue { @($_.Payload.Day | Where-Object { $_ -is [datetime] }).Count }
        Start-WiberJob $queue (1..2000).ForEach({ [pscustomobject] @{ Day = $_ % 2 ? (Get-Date) : $null } }) |
            Receive-WiberJob -Wait -Timeout 60 | Should -Be 1000
    }

    It 'fails before its script runs if the parameters cannot receive <_>' -Tag InProcess -ForEach '{"t":7,"T":900}', '{"t":7,"t":900}' {
        Set-Content job.ps1 'param($T) $T'
        $null = Register-WiberHandler $queue -FilePath job.ps1 -InProcess
        (Send-WiberMessage $queue $_ -ContentType application/json -PassThru | Wait-WiberJob $queue -Timeout 60).LastError |
            Should -Match 'did not run'
    }

    It 'is a dry run of a script that supports WhatIf, and does not run another script' -Tag InProcess -ForEach @(
        @{ Binding = 'SupportsShouldProcess'; State = 'Done' }
        @{ Binding = ''; State = 'Dead' }
    ) {
        $file = New-Item "$queue.log"
        Set-Content clean.ps1 "[CmdletBinding($Binding)] param([string] `$Path) Remove-Item `$Path"
        $null = Register-WiberHandler $queue -FilePath clean.ps1 -InProcess
        $jobs = @{ Path = "$file"; WhatIf = $true }, [pscustomobject] @{ Path = "$file"; 'What if' = 'TRUE' } | Start-WiberJob $queue
        ($jobs | Wait-WiberJob -Timeout 60).State | Should -Be $State, $State
        (Start-WiberJob $queue @{ Path = "$file"; WhatIf = 'No' } | Wait-WiberJob -Timeout 60).LastError | Should -Match 'true or false'
        (Start-WiberJob $queue (@{ Path = "$file"; WhatIf = $true } | ConvertTo-Json) | Wait-WiberJob -Timeout 60).State | Should -Be $State
        $file | Should -Exist
        (Start-WiberJob $queue @{ Path = "$file"; WhatIf = $false } | Wait-WiberJob -Timeout 60).State | Should -Be Done
        $file | Should -Not -Exist
    }

    It 'keeps the defaults of a script for empty cells' -Tag InProcess {
        Set-Content job.ps1 'param([int] $Days = 30, [bool] $Keep = $true, $Size = 5, [string] $Note = "x") "$Days|$Keep|$Size|$Note"'
        $null = Register-WiberHandler $queue -FilePath job.ps1 -InProcess
        'Name,Days,Keep,Size,Note', 'a,,,,', 'b,0,false,0,y' | ConvertFrom-Csv | Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 60 |
            Should -Be '30|True|5|', '0|False|0|y'
    }

    It 'is started for the same rows of a file in <Encoding>, whatever its blank lines' -ForEach @(
        @{ Encoding = 'utf8BOM' }, @{ Encoding = 'unicode' }, @{ Encoding = 'utf8NoBOM' }
    ) {
        Set-Content list.txt "`r`nZoë`r`n `r`n`r`nben`r`n`r`n" -Encoding $Encoding -NoNewline
        Set-Content list.csv "Name,City`r`nZoë,x`r`n,`r`n`r`n , `r`nben,y`r`n`r`n" -Encoding $Encoding -NoNewline
        (Get-Content list.txt | Start-WiberJob $queue).Preview | Should -Be 'Zoë', 'ben'
        (Import-Csv list.csv | Start-WiberJob $queue).Preview |
            Should -Be '{"Name":"Zoë","City":"x"}', '{"Name":"ben","City":"y"}'
        @(Start-WiberJob $queue ''; Start-WiberJob $queue ([pscustomobject] @{ Filter = $null })).Count | Should -Be 2
    }

    It 'is named in its error' {
        $jobs = 'a', @{ Name = 'b'; Secret = [securestring]::new() }, 'c', 'long' |
            Start-WiberJob $queue -Id { $_ -eq 'long' ? 'x' * 5000 : (New-Guid) } -ErrorVariable failed 2>$null
        $jobs.Count | Should -Be 2
        "$($failed[0])" | Should -Match '^input 2 \(.*Name=b.*SecureString'
        "$($failed[-1])" | Should -Match '^input 4 \(long\)'
    }
}

Describe 'An ambiguous value' {
    BeforeAll { $null = New-WiberQueue values }

    It 'is rejected by <_>' -ForEach 'New-WiberTopic kept -Retention 1M', 'Set-WiberQueue values -Retention 1M',
        'Get-WiberJob values -After 1M', 'Get-WiberTopic -Timeout 1M' {
        { Invoke-Expression "$_ -ErrorAction Stop" } | Should -Throw '*1m for minutes, or 30d*'
    }

    It 'is rejected as a delay' {
        { 1 | Start-WiberJob values -Delay 1M -ErrorAction Stop } | Should -Throw '*not a valid delay*10m*'
        { 1 | Start-WiberJob values -Delay 24:00:00 -ErrorAction Stop } | Should -Throw '*not a valid delay*12h*'
    }

    It 'is rejected as a time of day that has passed' {
        { Send-WiberMessage values x -At 0:00 -ErrorAction Stop } | Should -Throw '*write a date and a time*'
    }

    It 'is rejected as a retention in ticks' {
        { New-WiberTopic kept -Retention ([timespan] 30) } | Should -Throw '*with a unit*'
    }

    It 'is rejected as the -Timeout of <_>' -ForEach @(
        'New-WiberQueue limited', 'Set-WiberQueue values -Attempts 2', '1, 2 | Start-WiberJob values', 'Register-WiberHandler values { }'
        "New-WiberSchedule limited '@daily' -Queue values"
    ) {
        $line = "$_ -Timeout 30m -ErrorAction Stop"
        { Invoke-Expression $line } | Should -Throw '*-TimeLimit*-RequestTimeout*'
    }

    It 'starts a job at once if it has passed' {
        (Start-WiberJob values 1 -At 2020-01-01 -WarningAction Stop | Get-WiberJob).State | Should -Be Waiting
    }
}

Describe 'The CLI' -Tag NotOnWine {
    BeforeAll { $null = New-WiberQueue typed }

    It 'rejects <Line>' -ForEach @(
        @{ Line = 'queue start typed --dry-run'; Expected = 'put -- before it' }
        @{ Line = 'send typed --dry-run=true'; Expected = 'put -- before it' }
        @{ Line = 'schedule create typed @daily --queue typed --pause'; Expected = 'put -- before it' }
        @{ Line = 'queue start typed x --timeout 1800'; Expected = '--time-limit.*--request-timeout' }
        @{ Line = 'run typed --group g --timeout 1800 true'; Expected = '--time-limit.*--request-timeout' }
        @{ Line = 'queue set typed --attempts 2 --timeout=1800'; Expected = '--time-limit.*--request-timeout' }
    ) {
        $words = -split $Line
        "$(Invoke-Cli @words 2>&1)" | Should -Match $Expected
        $LASTEXITCODE | Should -Be 2
        Get-WiberJob typed | Should -BeNullOrEmpty
    }

    It 'reads a time without an offset as local' -Skip:$IsWindows {
        $previous, $env:TZ = $env:TZ, 'Etc/GMT-2'
        $tomorrow = [datetime]::UtcNow.AddDays(1).ToString('yyyy-MM-dd')
        try { $sent = Invoke-Cli send zoned x --at "${tomorrow}T09:00" } finally { $env:TZ = $previous }
        $sent | Should -BeLike "* until $tomorrow 07:00:00.000Z"
    }

    It 'rejects a delay of 1M' {
        "$(Invoke-Cli queue start typed x --delay 1M 2>&1)" | Should -Match '1m for minutes, or 30d'
        $LASTEXITCODE | Should -Not -Be 0
    }

    It 'rejects a retention of 1M, and names the option for plain JSON Lines' {
        "$(Invoke-Cli queue set typed --retention 1M 2>&1)" | Should -Match '30d'
        $LASTEXITCODE | Should -Not -Be 0
        "$('{"name":"a"}' | Invoke-Cli queue start typed --ndjson 2>&1)" | Should -Match '--content-type'
        $LASTEXITCODE | Should -Not -Be 0
    }

    It 'skips blank lines, and replaces a policy' {
        $null = Invoke-Cli queue create lines --attempts 3 --max-running 2
        $null = Invoke-Cli queue create lines --max-running 4 --force
        $null = 'a', '', ' ', 'b' | Invoke-Cli queue start lines 2>$null
        (Get-WiberJob lines).Preview | Should -Be 'a', 'b'
        New-WiberQueue lines | ForEach-Object { $_.Attempts, $_.MaxRunning } | Should -Be 10, 4
    }
}

Describe 'A guess' {
    It 'is rejected: <Command>' -ForEach @(
        @{ Command = 'New-WiberQueue q -MaxRetries 3'; Expected = "*parameter name 'MaxRetries'*" }
        @{ Command = 'New-WiberQueue q 3'; Expected = "*accepts argument '3'*" }
        @{ Command = 'New-WiberQueue q -Timeout 2h'; Expected = '*-TimeLimit*' }
        @{ Command = 'New-WiberSchedule s -Daily -Queue q'; Expected = "*parameter name 'Daily'*" }
        @{ Command = 'Register-WiberHandler q -Culture de-DE { 1 }'; Expected = "*accepts argument ' 1 '*" }
        @{ Command = 'Start-WiberJob q -ScriptBlock { 1 }'; Expected = "*parameter name 'ScriptBlock'*" }
    ) {
        { Invoke-Expression $Command } | Should -Throw $Expected
        Get-WiberQueue | Where-Object Group -eq q | Should -BeNullOrEmpty
    }

    It 'is not the default for -Timeout of all cmdlets' {
        $PSDefaultParameterValues = $PSDefaultParameterValues + @{ '*:Timeout' = '1m' }
        (New-WiberQueue patient).Attempts | Should -Be 10
        { New-WiberQueue patient -Timeout 30m } | Should -Throw '*-TimeLimit*'
    }
}

Describe 'A deploy script' {
    It 'replaces the whole policy of a queue, and keeps its retention, its jobs and its pause' {
        $first = New-WiberQueue deployed -Attempts 3 -TimeLimit 5m -Retention 30d -MaxRunning 2 -Force
        $null = Start-WiberJob deployed
        Suspend-WiberQueue deployed
        $null = New-WiberQueue deployed -MaxRunning 4 -ErrorVariable kept -ErrorAction SilentlyContinue
        $second = New-WiberQueue deployed -Attempts 5 -MaxRunning 4 -Force -WarningAction Stop
        $first, $second, (New-WiberQueue deployed -Force) | ForEach-Object { "$($_.Attempts) $($_.TimeLimit) $($_.Retention.Days) $($_.MaxRunning)" } |
            Should -Be '3 00:05:00 30 2', '5 01:00:00 30 4', '10 01:00:00 30 0'
        "$kept" | Should -Match '-Force'
        Get-WiberQueue deployed | ForEach-Object { $_.Waiting, $_.Paused } | Should -Be 1, $true
    }

    It 'finds its schedule unchanged if an older module has created it, and changes one value with -Force' {
        $null = New-WiberQueue planned
        $null = New-WiberSchedule plan '0 2 * * *' planned '{"Days":1}' -ContentType application/json -TimeZone UTC -SkipIfUnfinished:$false
        $null = New-WiberSchedule plan '0 2 * * *' -Queue planned -Payload @{ Days = 1 } -TimeZone UTC -SkipIfUnfinished:$false -ErrorAction Stop
        $changed = Get-WiberSchedule plan | New-WiberSchedule -Cron '0 3 * * *' -Force
        "$($changed.Cron) $($changed.Message)" | Should -Match '^0 3 .*Hashtable'
        "$((Get-WiberSchedule plan | New-WiberSchedule -Payload @{ Since = Get-Date } -Force).Message)" | Should -Match DateTime
    }
}
