# Declared queues, script files as handlers, and the warnings of the forms with a topic.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
}

Describe 'A queue' {
    BeforeAll {
        $cluster = Start-ScenarioCluster -Nodes 1
        Push-Location $TestDrive
        Set-Content failing.ps1 'exit 4'
    }

    BeforeEach {
        $queue = "q$((New-Guid).ToString('n'))"
        $policy = New-WiberQueue $queue -Attempts 1
    }

    AfterEach {
        Get-WiberHandler | Unregister-WiberHandler
    }

    AfterAll {
        Pop-Location
        Stop-ScenarioCluster $cluster
    }

    It 'shows its policy, which only Set-WiberQueue changes' {
        "$(New-WiberQueue plain)" | Should -Be '10 attempts, time limit 1h, backoff 30s to 2h, done jobs kept for 7d, output kept'
        { New-WiberQueue $queue -Attempts 5 -ErrorAction Stop } | Should -Throw '*another policy*-Force*'
        "$(New-WiberQueue $queue -Attempts 1)" | Should -Be "$policy"
        Get-WiberQueue $queue | Set-WiberQueue -Retention 30d -TimeLimit 0 -KeepOutput:$false -MaxRunning 2
        Get-WiberQueue $queue | Format-List | Out-String -Width 300 | Should -Match '1 attempt, no time limit, .* 30d, output not kept'
        (Get-WiberQueue $queue).MaxRunning | Should -Be 2
        { Set-WiberQueue $queue -Retention 7 } | Should -Throw '*with a unit*'
    }

    It 'runs existing messages only on request' {
        'skipped', 'adopted' | ForEach-Object { Send-WiberMessage $_ old }
        { New-WiberQueue skipped -ErrorAction Stop } | Should -Throw '*already has messages*-RunExisting:$false*'
        $null = New-WiberQueue skipped -RunExisting:$false 3>$null
        $null = New-WiberQueue adopted -RunExisting
        (Get-WiberQueue adopted, skipped).Waiting | Should -Be 1, 0
        "$(New-WiberQueue skipped -RunExisting 3>&1)" | Should -Match 'keeps its position'
    }

    It 'is named in a warning when one of its topics is deleted' {
        "$(Remove-WiberTopic "$queue.dead" -Confirm:$false 3>&1)" | Should -BeLike "*queue `"$queue`" loses dead letters*"
        "$(Remove-WiberTopic $queue, "$queue.job-output" -Confirm:$false 3>&1)" | Should -BeLike "*queue `"$queue`" ends*workers stop"
    }

    It 'can be on a topic of another name, which its workers do not name' {
        { Receive-WiberMessage videos -Queue render -Wait -ManualCommit -ErrorAction Stop } | Should -Throw '*New-WiberQueue render -Topic videos*'
        $null = New-WiberQueue render -Topic videos
        { Register-WiberHandler videos { } -ErrorAction Stop } | Should -Throw '*did you mean "render"*'
        (Set-WiberQueue render -MaxRunning 3 -PassThru).MaxRunning | Should -Be 3
        (Register-WiberHandler render { $_.Topic }).Topic | Should -Be videos
        Start-WiberJob render | Receive-WiberJob -Wait -Timeout 60 | Should -Be videos
        Unregister-WiberHandler render -ErrorAction Stop
    }

    It 'is required before a pipeline consumes its input' {
        $consumed = [Collections.Generic.List[int]]::new()
        { 1..3 | ForEach-Object { $consumed.Add($_); $_ } | Start-WiberJob "${queue}s" } | Should -Throw '*did you mean*'
        $consumed | Should -BeNullOrEmpty
    }

    It 'is suggested for a typo in <_>, which creates nothing' -ForEach @(
        'Register-WiberHandler $typo { }', 'Start-WiberJob $typo x', 'Set-WiberQueue $typo -Attempts 2 -MaxRunning 1'
        'Set-WiberQueue $typo -MaxRunning 1', 'Reset-WiberQueue $typo -Topic $queue -To Earliest -Confirm:$false'
        'New-WiberSchedule never "0 2 * * *" -Queue $typo'
    ) {
        $typo = "${queue}s"
        $line = "$_ -ErrorAction Stop"
        { Invoke-Expression $line } | Should -Throw "*did you mean `"$queue`"*"
        @(Get-WiberTopic "$typo*"; Get-WiberQueue "$typo*"; Get-WiberHandler) | Should -BeNullOrEmpty
    }

    It 'delivers whole objects, and text as text' -Tag Isolated {
        $null = Register-WiberHandler $queue { , $_.Payload }
        $row = [pscustomobject] @{ Payload = '007'; Id = '2026-01-31T12:00:00Z'; Key = 1; Queue = 'q'; Config = 'c'; Topic = 't'; Offset = 2 }
        $sent = $row, $row, '{a:1}', '42', '2026-01-31', 'true', 42, 1.5, $false, @(1, 'b')
        $received = $sent | Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 60
        $received | ConvertTo-Json -Compress | Should -BeExactly ($sent | ConvertTo-Json -Compress)
        Start-WiberJob $queue 007 | Receive-WiberJob -Wait -Timeout 60 | Should -BeExactly '007'
        (Get-Item failing.ps1 | Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 60).Name | Should -Be failing.ps1
    }

    It 'starts no job for a dry run, a script block, null or a known ID' {
        1..3 | Start-WiberJob $queue -WhatIf | Should -BeNullOrEmpty
        { Start-WiberJob $queue { 1 } -ErrorAction Stop } | Should -Throw '*Register-WiberHandler*'
        { Start-WiberJob $queue $null -ErrorAction Stop } | Should -Throw '*null*'
        $jobs = 'a1', 'b1', 'a2' | Start-WiberJob $queue -Id { $_[0] } -Key k -ErrorAction SilentlyContinue -ErrorVariable failed
        $jobs.Offset | Should -Be 0, 1
        "$failed" | Should -BeLike 'input 3 (a2): *another payload*'
        (Start-WiberJob $queue a3 -Id a -KeepFirst).Offset | Should -Be 0
        { $jobs | Start-WiberJob $queue -ErrorAction Stop } | Should -Throw '*Restart-WiberJob*'
    }

    It 'fails for a known ID that belongs to a deleted queue' {
        $null = Start-WiberJob $queue a -Id old
        Remove-WiberConsumerGroup $queue -Confirm:$false
        $null = New-WiberQueue $queue -RunExisting:$false 3>$null
        { Start-WiberJob $queue a -Id old -ErrorAction Stop } | Should -Throw '*which the queue will not run*'
    }

    It 'starts programs with the default action for SIGPIPE' -Skip:$IsWindows {
        $null = Register-WiberHandler $queue { sh -c 'sh -c "kill -PIPE \$\$"; echo $?' }
        Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 60 | Should -Be 141
    }

    It 'gets, cancels and awaits a delayed job' {
        $null = Register-WiberHandler $queue { $_.Payload }
        Start-WiberJob $queue later -At (Get-Date).AddHours(1) | Export-Clixml job.xml
        (Import-Clixml job.xml | Get-WiberJob).State | Should -Be Postponed
        $late = { Import-Clixml job.xml | Receive-WiberJob -Wait -Timeout 200ms -ErrorAction Stop } |
            Should -Throw '*did not end*' -PassThru
        $late.ErrorDetails.RecommendedAction | Should -BeLike '*Get-WiberJob*increase -Timeout.'
        (Import-Clixml job.xml | Stop-WiberJob -PassThru | Wait-WiberJob -Timeout 60).State | Should -Be Cancelled
        $job = Start-WiberJob $queue soon -Delay 1s
        $job | Receive-WiberJob -Wait -Timeout 60 | Should -Be soon
        ($job | Get-WiberJob).State | Should -Be Done
    }

    It 'counts delayed jobs, runs one early by its id, and keeps the others through a reset' {
        $null = 1..1001 | Start-WiberJob $queue -Id { "m$_" } -Delay 1h
        $counts = Get-WiberQueue $queue
        $counts.Postponed, $counts.Lag | Should -Be 1001, 0

        $job = Restart-WiberJob $queue -Id m7 -PassThru
        $job.State, $job.Offset | Should -Be Waiting, 6
        $job | Format-List | Out-String | Should -Match 'ChangedBy +: \S'
        Reset-WiberQueue $queue -Topic $queue -To Latest -Confirm:$false 3>&1 | Should -BeLike '*1 skipped job*1000 postponed jobs*'

        $null = Start-WiberJob $queue -Delay 1h
        Get-WiberJob $queue | Stop-WiberJob -PassThru | Where-Object State -EQ Cancelled | Measure-Object | ForEach-Object Count | Should -Be 1001
    }

    It 'returns output while a later job is unfinished' {
        $null = Register-WiberHandler $queue { $_.Payload }
        '0s', '1h' | Start-WiberJob $queue -Delay { $_ } | Receive-WiberJob -Wait -Timeout 60 | Select-Object -First 1 | Should -Be '0s'
    }

    It 'returns output past a job that is retried, and that of all ended jobs at a timeout' {
        Set-WiberQueue $queue -Attempts 2 -Pause 1h
        $null = Register-WiberHandler $queue { if ($_.Payload -eq 'bad') { throw 'invalid' } else { $_.Payload } }
        $jobs = 'bad', 'good' | Start-WiberJob $queue
        $jobs | Receive-WiberJob -Wait -WarningAction Stop 6>$null | Select-Object -First 1 | Should -Be good
        $late = Start-WiberJob $queue late -Delay 1h
        $late, $jobs[1] | Receive-WiberJob -Wait -Timeout 5s | Select-Object -First 1 | Should -Be good
    }

    It 'starts no job for an empty row, or for a table that was not split' {
        'Name,Team', 'ana,sales', ',' | ConvertFrom-Csv | Start-WiberJob $queue 3>$null | Should -HaveCount 1
        { 'Name;Team', 'ana;sales' | ConvertFrom-Csv | Start-WiberJob $queue } | Should -Throw '*not split*'
    }

    It 'applies its policy unless the worker overrides it: <Line>' -ForEach @(
        @{ Line = '$queue $block'; Attempts = 2; IsKept = $true }
        @{ Line = '$queue $block -Attempts 3 -KeepOutput:$false'; Attempts = 3; IsKept = $false }
    ) {
        Set-WiberQueue $queue -Attempts 2 -Pause 0 -TimeLimit 100ms
        $block = { Start-Sleep 60 }
        $null = Invoke-Expression "Register-WiberHandler $Line"
        $job = Start-WiberJob $queue | Wait-WiberJob -Timeout 60 3>$null
        $job.State, $job.Attempts, [bool] $job.StartedAt | Should -Be Dead, $Attempts, $IsKept
        $job.LastError | Should -Match 'Set-WiberQueue -TimeLimit'
    }

    It 'lets a worker remove the time limit' {
        Set-WiberQueue $queue -TimeLimit 1ms
        $null = Register-WiberHandler $queue { Start-Sleep -Milliseconds 200 } -TimeLimit 0
        (Start-WiberJob $queue | Wait-WiberJob -Timeout 60).State | Should -Be Done
    }

    It 'stops keeping output in a running worker' {
        $null = Register-WiberHandler $queue { 'result' }
        Set-WiberQueue $queue -KeepOutput:$false
        Wait-Until { -not (Start-WiberJob $queue | Wait-WiberJob -Timeout 60).StartedAt } -For 'a job without a record'
    }

    It 'gets a schedule in local time that skips overlaps' {
        $schedule = New-WiberSchedule daily '0 2 * * *' -Queue $queue 7
        $schedule.Topic, $schedule.SkipIfUnfinished | Should -Be $queue, $true
        $schedule.NextRun.LocalDateTime.Hour | Should -BeIn 2, 3
        $schedule = New-WiberSchedule daily '0 2 * * *' -Queue $queue -TimeZone Asia/Tokyo -SkipIfUnfinished:$false -Force
        $schedule.TimeZone, $schedule.SkipIfUnfinished | Should -Be Asia/Tokyo, $false
        Disable-WiberSchedule daily
        (Get-WiberSchedule daily).Paused | Should -BeTrue
    }

    It 'runs a script file: <Script>' -Tag InProcess -ForEach @(
        @{ Script = 'if ($IsWindows) { cmd /c exit 1 } else { sh -c "echo note >&2; exit 1" }'; Failure = '^$' }
        @{ Script = './failing.ps1; . ./failing.ps1'; Failure = '^$' }
        @{ Script = 'Get-Item missing -ErrorAction SilentlyContinue; try { throw } catch { }; exit 0'; Failure = '^$' }
        @{ Script = 'Remove-Item failing.ps1 -WhatIf; if ($args -or $_) { throw }'; Failure = '^$' }
        @{ Script = './failing.ps1; exit $LASTEXITCODE'; Failure = '^exit code 4' }
        @{ Script = '[CmdletBinding()] param() function Quit { exit 3 }; 1 | ForEach-Object { Quit }'; Failure = '^exit code 3' }
        @{ Script = '1 | ForEach-Object { . { exit 2 } }'; Failure = '^exit code 2' }
        @{ Script = 'throw "broken"'; Failure = '^broken' }
        @{ Script = 'Write-Error written; "continued"; exit 0'; Failure = '(?s)^written.*continued' }
        @{ Script = 'param([Parameter(Mandatory)] $Customer)'; Failure = 'Customer' }
        @{ Script = 'param($Path = 1)'; Failure = '^no property .* Path' }
        @{ Script = 'if ('; Failure = 'Missing' }
    ) {
        Set-Content job.ps1 $Script
        $null = Register-WiberHandler $queue -FilePath job.ps1 -InProcess
        $job = [pscustomobject] @{ Other = 1 } | Start-WiberJob $queue | Wait-WiberJob -Timeout 60
        "$($job.LastError)" | Should -Match $Failure
        $job.State | Should -Be ($Failure -eq '^$' ? 'Done' : 'Dead')
    }

    It 'passes the payload to the declared parameters of a script file' -Tag InProcess {
        Set-Content -LiteralPath 'job [1].ps1' {
            [CmdletBinding(SupportsShouldProcess)] param([Alias('Client')] [string] $Name, [int] $Days = 7, [switch] $Force, [hashtable] $More)
            "$Name|$Days|$Force|$($More.a)|$WhatIfPreference|$ErrorActionPreference"
        }.ToString()
        $null = Register-WiberHandler $queue -FilePath 'job [1].ps1' -InProcess
        [pscustomobject] @{ client = '$(exit 1)'; Force = 'False'; WhatIf = $true; ErrorAction = 'Ignore' },
            @{ Days = '2'; Force = $true; More = @{ a = 1 } }, '$true' | Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 60 |
            Should -Be '$(exit 1)|7|False||True|Continue', '|2|True|1|False|Continue', '$true|7|False||False|Continue'
        { Register-WiberHandler $queue -FilePath missing.ps1 -Member second -ErrorAction Stop } | Should -Throw '*not an existing*'
    }

    It 'rejects a second registration without -Member' {
        New-PlainQueue mailer mails
        $null = Register-WiberHandler mailer { }
        { Register-WiberHandler mailer { } -ThrottleLimit 2 -ErrorAction Stop } | Should -Throw '*Unregister-WiberHandler -Id*-Member*'
        (Get-WiberQueue mailer).MemberCount | Should -Be 1
        (Register-WiberHandler mailer { } -Member second -WarningAction Stop 6>$null).State | Should -Be Running
    }

    It 'is not selected if -Group has a default value' {
        $PSDefaultParameterValues = @{ 'Register-WiberHandler:Group' = 'usual' }
        (Register-WiberHandler $queue { }).Group | Should -Be usual
    }
}

# The PowerShell host for Wine cannot run a job process, which the killed worker is.
Describe 'Three lines' -Tag NotOnWine, InProcess {
    BeforeAll {
        $cluster = Start-ScenarioCluster
        Push-Location $TestDrive
    }

    AfterAll {
        Get-WiberHandler | Unregister-WiberHandler
        Pop-Location
        Stop-ScenarioCluster $cluster
    }

    It 'run 2,000 rows despite a killed leader, a killed worker and a bad row' {
        1..2000 | ForEach-Object { [pscustomobject] @{ Customer = "c$_" } } | Export-Csv customers.csv
        Set-Content Export-Report.ps1 {
            param([string] $Customer)
            if ($Customer -eq 'c700') { throw 'no such customer' }
            if ($Customer -eq 'c1000' -and (New-Item leader.killed -ErrorAction Ignore)) {
                Get-WiberNode | Where-Object Role -EQ Leader | Stop-WiberNode -Force
            }

            "report $Customer"
        }.ToString()
        $null = New-WiberQueue reports -Attempts 4 -Pause 1s
        $worker = Start-Job -ArgumentList (Get-ModulePath), $cluster.Config {
            Import-Module $args[0]
            Register-WiberHandler reports { New-Item worker.killed; Stop-Process $PID -Force } -Config $args[1]
            Start-Sleep 300
        }
        try {
            Wait-Until { (Get-WiberQueue reports).MemberCount } -For 'the worker that is killed'
            $null = Register-WiberHandler reports { ./Export-Report.ps1 $_.Payload.Customer }
            $output = Import-Csv customers.csv | Start-WiberJob reports |
                Receive-WiberJob -Wait -Timeout 3m -ErrorAction SilentlyContinue -ErrorVariable failed -WarningVariable warned 3>$null
        }
        finally {
            Remove-Job $worker -Force
        }

        # The retried jobs of the killed worker can lose their place in the order.
        "$($output | Sort-Object)" | Should -Be "$(1..2000 -ne 700 -replace '^', 'report c' | Sort-Object)"
        $failed | Should -HaveCount 1
        "$failed" | Should -Match 'is dead: no such customer'
        "$warned" | Should -Match 'is retried: no such customer'
        'worker.killed' | Should -Exist
        Get-WiberNode | Where-Object State -EQ Down | Should -HaveCount 1
    }
}
