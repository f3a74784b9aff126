# Queues: any number of workers share one partition, and only finished jobs are acknowledged.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    New-PlainQueue serial, throttled, paused, shared, reloaded, steered, early, single, doomed, located, exited, notified
}

AfterAll {
    Get-WiberHandler | Unregister-WiberHandler
    Stop-ScenarioCluster $cluster
}

Describe 'Receive-WiberMessage -Queue' {
    It 'returns when the queue is drained, even if each job waits for the previous one of its key' {
        1..20 | Send-WiberMessage serial -Key same
        (Receive-Committed serial -Queue serial -MaxMessages 5).Payload | Should -Be (1..5)
        (Receive-Committed serial -Queue serial).Payload | Should -Be (6..20)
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
        (Receive-Committed throttled -Queue throttled).Payload | Should -Be 3, 6, 9, 12
    }

    It 'receives nothing while the queue is paused' {
        1..2 | Send-WiberMessage paused
        Receive-WiberMessage paused -Queue paused -MaxMessages 1 | Out-Null
        (Suspend-WiberConsumerGroup paused -PassThru).Paused | Should -BeTrue
        Receive-Committed paused -Queue paused | Should -BeNullOrEmpty
        Get-WiberConsumerGroup paused | Resume-WiberConsumerGroup
        (Receive-Committed paused -Queue paused).Payload | Should -Be 2
    }
}

Describe 'Register-WiberHandler' {
    It 'shares one partition between handlers of a queue with -Parallel' -Tag InProcess {
        # No job can finish until three run at once.
        $arrived = [System.Threading.CountdownEvent]::new(3)
        $job = { $null = ($using:arrived).Signal(); if (-not ($using:arrived).Wait(30000)) { throw 'alone' } }
        Register-WiberHandler shared $job -Parallel 2 | Out-Null
        Register-WiberHandler shared $job -Member second | Out-Null
        1..3 | Send-WiberMessage shared
        Wait-Until { (Get-WiberHandler shared).Handled -join ',' -eq '2,1' } -For 'three jobs at once'
    }

    It 'warns that a handler without a partition is idle, and mentions queues' {
        Send-WiberMessage crowded 1
        Register-WiberHandler crowded { } -Group crowded -WarningVariable first | Out-Null
        Register-WiberHandler crowded { } -Group crowded -Member second -WarningVariable second -WarningAction SilentlyContinue | Out-Null
        $first | Should -BeNullOrEmpty
        @($second -match 'use a queue') | Should -HaveCount 1
    }
}

Describe 'Receive-WiberMessage -Group' {
    It 'leaves the group if a warning of its join stops the pipeline' {
        Send-WiberMessage halted 1
        Register-WiberHandler halted { } -Group halted -Member owner | Out-Null
        { Receive-WiberMessage halted -Group halted -SessionTimeout 5m -WarningAction Stop 3>$null | Out-Null } | Should -Throw '*use a queue*'
        (Get-WiberConsumerGroup halted).Members.Member | Should -Be owner
    }
}

Describe 'A dry run' {
    BeforeAll {
        1..3 | Send-WiberMessage rehearsed
        New-PlainQueue dry-Queue, forced, walked, hidden rehearsed
    }

    It 'shows the unfinished messages of a <_>, and commits none' -ForEach 'Group', 'Queue' {
        $from = @{ Topic = 'rehearsed'; $_ = "dry-$_" }
        $real = $false
        $WarningPreference = 'Ignore'
        function Invoke-Nightly { [CmdletBinding(SupportsShouldProcess)] param() Receive-WiberMessage @from }
        function Invoke-Job { [CmdletBinding(SupportsShouldProcess)] param([Parameter(ValueFromPipeline)] $Job) process { $Job } }

        Receive-WiberMessage @from | Send-WiberMessage unsent -WhatIf
        if ($_ -eq 'Group') { Get-WiberConsumerGroup "dry-$_*" | Should -BeNullOrEmpty }
        (Receive-Committed @from -MaxMessages 1).Payload | Should -Be 1
        $runs = { Invoke-Nightly -WhatIf },
            { Invoke-Nightly | Invoke-Job -WhatIf },
            { (Receive-WiberMessage @from) | Invoke-Job -WhatIf },
            { $jobs = Receive-WiberMessage @from; $jobs | Invoke-Job -WhatIf },
            { Receive-WiberMessage @from -WhatIf -ManualCommit | ForEach-Object { $_; $_.Commit() } },
            { Receive-WiberMessage @from | ForEach-Object { Invoke-Job $_ -WhatIf:(-not $real) } },
            { foreach ($job in Receive-WiberMessage @from) { Invoke-Job $job -WhatIf } }
        foreach ($run in $runs) {
            (& $run).Payload | Should -Be 2, 3 -Because $run
        }

        $worker = $from.Queue ? @{ Topic = $from.Queue } : $from
        { Register-WiberHandler @worker { Invoke-Job -WhatIf } -ErrorAction Stop } | Should -Throw '*would commit*'
        @(Receive-WiberMessage @from | ForEach-Object { if ($real) { Invoke-Job -WhatIf } else { Invoke-Job $_ -WhatIf:$false } }) |
            Should -HaveCount 2
        Invoke-Nightly -WhatIf | Should -BeNullOrEmpty
    }

    It 'is <Expected> for <Block>' -ForEach @(
        { Invoke-Job -wi }, { Invoke-Job -WhatIf:$on.IsPresent }, { Invoke-Job -WhatIf:$settings.Job.DryRun },
        { if ($on) { Invoke-Job -WhatIf } else { Invoke-Job } }, { if ($off) { Invoke-Job } else { Invoke-Job -WhatIf } },
        { if ($_.Key) { Invoke-Job -WhatIf:$on } }, { if ($_.Key) { Invoke-Job -WhatIf } else { Invoke-Job -WhatIf } } |
            ForEach-Object { @{ Expected = 'assumed'; Block = $_ } }
        { if ($off) { Invoke-Job -WhatIf } else { Get-Date } }, { if ($on) { } elseif ($on) { Invoke-Job -WhatIf } },
        { if ($_.Key) { Invoke-Job -WhatIf } }, { $on = $_.Key; if ($on) { Invoke-Job -WhatIf } },
        { try { } catch { Invoke-Job -WhatIf } }, { Invoke-Job -WhatIf:$off.IsPresent }, { return; grep -wi word } |
            ForEach-Object { @{ Expected = 'not assumed'; Block = $_ } }
    ) {
        function Invoke-Job { [CmdletBinding(SupportsShouldProcess)] param() }
        $on, $off, $settings = [switch] $true, [switch] $false, @{ Job = [pscustomobject] @{ DryRun = $true } }
        $from = @{ Topic = 'rehearsed'; Group = "dry-$(New-Guid)" }
        $null = Receive-WiberMessage @from 3>$null | ForEach-Object $Block
        @(Receive-Committed @from).Count | Should -Be ($Expected -eq 'assumed' ? 3 : 0)
    }

    It 'leaves <Left> messages for <Block> with a default parameter value' -ForEach @(
        @{ Left = 3; Block = { Set-Content TestDrive:/job 1 } }
        @{ Left = 0; Block = { Set-Content TestDrive:/job 1 -WhatIf:$false; Get-Content TestDrive:/job } }
    ) {
        $PSDefaultParameterValues = @{ '*-Content:WhatIf' = $true }
        $from = @{ Topic = 'rehearsed'; Group = "default-$Left" }
        $null = Receive-WiberMessage @from 3>$null | ForEach-Object $Block
        @(Receive-Committed @from).Count | Should -Be $Left
    }

    It 'is turned off by -WhatIf:$false' {
        Receive-WiberMessage rehearsed -Queue forced -WhatIf:$false | ForEach-Object { Send-WiberMessage unsent 1 -WhatIf }
        Receive-Committed rehearsed -Queue forced | Should -BeNullOrEmpty
    }

    It 'is recognized for every cmdlet that takes messages from the pipeline' {
        $arguments = @{ 'Invoke-WiberRequest' = @{ Topic = 'unsent' }; 'Set-WiberConsumerGroup' = @{ MaxRunning = 1 } }
        $arguments['Suspend-WiberMessage'] = @{ Delay = 1 }
        $arguments['Deny-WiberMessage'] = @{ Reason = 'no' }
        $cmdlets = Get-Command -Module Wiber -CommandType Cmdlet | Where-Object Noun -Match 'Message|Request|Reply|DeadLetter|Topic|Group'
        foreach ($cmdlet in $cmdlets | Where-Object { $_.Parameters.WhatIf }) {
            $required = $arguments[$cmdlet.Name] ?? @{}
            { Receive-WiberMessage rehearsed -Queue walked -WarningAction Stop 3>$null | & $cmdlet @required -WhatIf } |
                Should -Throw "*because $cmdlet has -WhatIf*"
        }
    }

    It 'stops the consumer if only a called function reveals it' {
        function Send-Copy { Send-WiberMessage unsent 1 -WhatIf }
        { Receive-WiberMessage rehearsed -Queue hidden | ForEach-Object { Send-Copy } } | Should -Throw 'receiving stopped at*@0*'
        Receive-Committed rehearsed -Queue hidden | Should -HaveCount 3
    }
}

Describe 'A declined confirmation' {
    It 'leaves its message and the later ones unfinished' {
        1..3 | Send-WiberMessage confirmed
        New-PlainQueue caller, piped, nested, real confirmed
        $script = Join-Path $TestDrive 'confirm.ps1'
        Set-Content $script "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)'", {
            function Invoke-Job {
                [CmdletBinding(SupportsShouldProcess)]
                param([Parameter(ValueFromPipeline)] $Job)
                process { $PSCmdlet.ShouldProcess($Job) }
            }
            function Invoke-All {
                [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
                param()
                Receive-WiberMessage confirmed -Queue caller | ForEach-Object { $PSCmdlet.ShouldProcess($_) }
            }

            Receive-WiberMessage confirmed -Group sending | Send-WiberMessage unsent -Confirm
            Receive-WiberMessage confirmed -Queue piped | Invoke-Job -Confirm
            Invoke-All
            Receive-WiberMessage confirmed -Queue nested | ForEach-Object { Invoke-Job $_ -Confirm }
            Receive-WiberMessage confirmed -Queue real -WhatIf:$false | ForEach-Object { Send-WiberMessage unsent 1 -Confirm }
            Start-WiberCluster -Ephemeral -Confirm
            try { Get-WiberTopic } catch { "$_" }
        }
        $output = Invoke-PowerShell "& '$script'" -Response (-split 'n  y n  y n  y y n n  n  n') 2>&1

        @($output -match 'Receiving stopped') | Should -HaveCount 5 -Because "$output"
        "$output" | Should -Match 'no cluster, because Start-WiberCluster was declined'
        (Receive-Committed confirmed -Group sending).Payload | Should -Be 1, 2, 3
        'piped', 'caller', 'nested' | ForEach-Object { (Receive-Committed confirmed -Queue $_).Payload | Should -Be 2, 3 -Because $_ }
    }
}

Describe 'Wait-WiberConsumerGroup' {
    It 'waits until the messages of a <_> are committed or dead-lettered' -Tag InProcess -ForEach 'Group', 'Queue' {
        $name = "awaited-$_"
        $consumers = $_ -eq 'Group' ? @{ Group = $name } : @{ }
        if ($_ -eq 'Queue') { New-PlainQueue $name }
        $release = [Threading.ManualResetEventSlim]::new()
        $handler = Register-WiberHandler $name { $null = ($using:release).Wait(60000); 1 / $_.Offset } @consumers -Attempts 1
        1..3 | Send-WiberMessage $name
        $left = "*3 $($_ -eq 'Queue' ? 'jobs' : 'messages') are unfinished*"
        { Wait-WiberConsumerGroup $name -Timeout 200ms -ErrorAction Stop } | Should -Throw $left -ErrorId 'Timeout,*'

        $release.Set()
        ($handler | Wait-WiberConsumerGroup -Timeout 1m -PassThru).Lag | Should -Be 0
        (Get-WiberHandler $name).Handled | Should -Be 2
    }

    It 'does not take a paused group without offsets for a finished one' {
        Register-WiberHandler unstarted { } -Group unstarted | Out-Null
        Suspend-WiberConsumerGroup unstarted
        Send-WiberMessage unstarted 1
        { Wait-WiberConsumerGroup unstarted -Timeout 0 -ErrorAction Stop } | Should -Throw '*the group is paused'
    }

    It 'shows progress while it waits for a group to exist' {
        $waiting = Start-Pipeline $cluster.Config '(Wait-WiberConsumerGroup late -Timeout 1m -PassThru).Group'
        Wait-Until { $waiting.Shell.Streams.Progress.ReadAll().Activity -contains 'Waiting for group late' } -For 'progress'
        Send-WiberMessage late 1
        Receive-WiberMessage late -Group late | Out-Null
        Wait-Until { $waiting.Output -contains 'late' } -For 'the group'
        Stop-Pipeline $waiting | Out-Null
    }
}

Describe 'Import-Module -Force' {
    It 'names the handlers that it stops' {
        $reload = "Import-Module '$(Get-ModulePath)' -Force"
        $session = Start-Pipeline $cluster.Config "Register-WiberHandler reloaded { } ; $reload; $reload"
        Wait-Until { $session.Running.IsCompleted } -For 'the import' -Seconds 60
        @($session.Shell.Streams.Warning.Message) -like '*stops the handlers*: reloaded.*' | Should -HaveCount 1
        Stop-Pipeline $session | Out-Null
    }
}

Describe 'A job' {
    It 'is postponed without using an attempt, retried now, and cancelled while it runs' -Tag Isolated {
        $runs = Join-Path $TestDrive 'runs'
        Register-WiberHandler steered -SessionTimeout 2m {
            Add-Content $using:runs $_.Attempt
            if (@(Get-Content $using:runs).Count -eq 1) { return $_.Postpone('1h') }
            Start-Sleep 600
        } | Out-Null
        Set-WiberConsumerGroup steered -MaxRunning 2
        $sent = Send-WiberMessage steered x -Key k -PassThru
        Wait-Until { Get-WiberJob steered -State Postponed } -For 'the postponement'
        Get-WiberConsumerGroup steered | Get-WiberJob | Out-String -Width 200 | Should -Match 'steered@0 +Postponed'
        { $sent | Wait-WiberJob steered -Timeout 50ms -ErrorAction Stop } | Should -Throw '*did not end*'
        { [pscustomobject]@{ Topic = 'steered'; Offset = '' } | Stop-WiberJob steered -ErrorAction Stop } | Should -Throw
        $sent | Stop-WiberJob steered -WhatIf

        Get-WiberJob steered -Key k | Restart-WiberJob
        Wait-Until { @(Get-Content $runs -ErrorAction Ignore).Count -eq 2 } -For 'the second run'
        ($sent | Stop-WiberJob steered -PassThru | Wait-WiberJob -Timeout 60).State | Should -Be Cancelled

        Get-Content $runs | Should -Be 1, 1
        { $sent | Restart-WiberJob steered -ErrorAction Stop } | Should -Throw -ErrorId 'JobEnded*'
        $queue = Get-WiberConsumerGroup steered
        $queue.Done, $queue.Cancelled, $queue.MaxRunning, $queue.Members[0].SessionTimeoutMs | Should -Be 0, 1, 2, 120000
        Unregister-WiberHandler steered
    }

    It 'is no success before the first worker, when dead, or when sent again after a cancel' {
        $sent = Send-WiberMessage early first -Id first -PassThru
        { $sent | Wait-WiberJob early -Timeout 300ms -ErrorAction Stop } | Should -Throw '*did not end*'
        { Wait-WiberJob early -Id first -Timeout 300ms -ErrorAction Stop } | Should -Throw '*did not end*'

        Register-WiberHandler early -Attempts 1 { throw 'no' } | Out-Null
        (Wait-WiberJob early -All -Timeout 60).State | Should -Be Dead
        Unregister-WiberHandler early
        Wait-WiberJob early -All -Timeout 60 | Stop-WiberJob

        { 'first', 'second' | Send-WiberMessage early -Id { $_ } -ErrorAction Stop } | Should -Throw -ErrorId 'JobCancelled,*'
        (Get-WiberJob early).Id | Should -Be second
        (Get-WiberJob early | Stop-WiberJob -PassThru).State | Should -Be Cancelled
    }

    It 'comes from a schedule that shows its next runs' {
        $schedule = New-WiberSchedule quartz '0 9 * 2 TUE#5' quartz -TimeZone Asia/Tokyo -SkipIfUnfinished 6>&1
        $schedule | Out-String -Width 80 | Should -Match '([\d-]+ 09:00:00\+09:00\s+){3}'
        ($schedule | New-WiberSchedule).SkipIfUnfinished | Should -BeTrue
    }

    It 'selects only itself, is found by -Id and -Key, and shows its error in 80 columns' {
        Register-WiberHandler single -Attempts 1 { if ("$_" -ne 1) { throw "no account for row $_" } } | Out-Null
        $job = (1..4 | Send-WiberMessage single -Id { "id$_" } -Key { $_ % 2 } -PassThru | Wait-WiberJob single -Timeout 60)[1]
        Unregister-WiberHandler single

        ($job | Get-WiberMessage).Payload | Should -Be 2
        ($job | Get-WiberMessage single).Payload | Should -Be 2
        ($job | Get-WiberDeadLetter | Get-WiberDeadLetter).Payload | Should -Be 2
        ($job | Get-WiberJob -State Dead).Id | Should -Be id2
        { $job | Get-WiberMessage single.dead -ErrorAction Stop } | Should -Throw '*names one message*'
        { $job | Receive-WiberMessage -ErrorAction Stop } | Should -Throw '*names one message*'
        { $job | Select-Object Topic, Id | Get-WiberMessage -ErrorAction Stop } | Should -Throw '*names one message*'
        $job | Out-String -Width 80 | Should -Match 'no account for row 2'

        (Wait-WiberJob single -Id id1).State | Should -Be Done
        (Stop-WiberJob single -Key 1 -PassThru -ErrorAction Stop).Offset | Should -Be 2
        (Restart-WiberJob single -Id id4 -PassThru).State | Should -Be Waiting
        { Stop-WiberJob single -Id id5 -ErrorAction Stop } | Should -Throw -ErrorId 'UnknownMessage*'
    }

    It 'is listed once, even if the pipeline retries it and it dies again' -Tag InProcess {
        1..1001 | Send-WiberMessage doomed
        Register-WiberHandler doomed -Attempts 1 { throw } | Wait-WiberConsumerGroup -Timeout 2m
        $listed = Get-WiberJob doomed -State Dead | ForEach-Object {
            $_
            if ($_.Offset -eq 0) { $null = $_ | Restart-WiberJob -PassThru | Wait-WiberJob -Timeout 60 }
        }
        Unregister-WiberHandler doomed
        $listed.Count | Should -Be 1001
    }

    It 'rejects a message from before its topic was recreated' {
        $old = (Send-WiberMessage reborn old -Id same -PassThru), (Receive-WiberMessage reborn)
        Remove-WiberTopic reborn -Confirm:$false
        $new = Send-WiberMessage reborn new -Id same -PassThru
        foreach ($message in $old) {
            { $message | Stop-WiberJob reborn -ErrorAction Stop } | Should -Throw '*recreated*'
            { $message | Wait-WiberJob reborn -Timeout 1 -ErrorAction Stop } | Should -Throw '*recreated*'
            { $message | Remove-WiberMessage -Confirm:$false -ErrorAction Stop } | Should -Throw '*recreated*'
        }
        $new | Remove-WiberMessage -Confirm:$false -ErrorAction Stop
    }

    It 'has the script, the line and standard error in its last error' -Skip:$IsWindows {
        $block = { sh -c 'echo no price >&2; exit 3' }
        Register-WiberHandler located $block -Attempts 1 | Out-Null
        $jobs = 1..5 | Send-WiberMessage located -PassThru | Wait-WiberJob located -Timeout 60

        $jobs[0].LastError | Should -BeLike "*exit code: 3*Queues.Tests.ps1: line $($block.StartPosition.StartLine)`nLast output:`nno price"
        Get-WiberConsumerGroup located | Out-String | Should -Match Failing
        Unregister-WiberHandler located
    }

    It 'has the line of an exit in its last error' {
        $called = Join-Path $TestDrive 'called.ps1'
        Set-Content $called '', 'exit 4'
        $block = {
            function Exit-Job { exit 3 }
            if ($_.Payload -eq 'script') { & $using:called }
            else { try { Exit-Job } finally { & $using:called } }
        }
        Register-WiberHandler exited $block -Attempts 1 | Out-Null
        $jobs = 'function', 'script' | Send-WiberMessage exited -PassThru | Wait-WiberJob exited -Timeout 60 | Sort-Object Offset
        Unregister-WiberHandler exited

        $jobs[0].LastError | Should -BeLike "exit code 3*Queues.Tests.ps1: line $($block.StartPosition.StartLine + 1)`n*: line $($block.StartPosition.StartLine + 3)"
        $jobs[1].LastError | Should -BeLike "exit code 4*called.ps1: line 2`n*: line $($block.StartPosition.StartLine + 2)"
    }

    It 'notifies its program before the kill, and does not continue after it' -Tag Isolated -Skip:$IsWindows {
        $file = Join-Path $TestDrive 'notified'
        Register-WiberHandler notified -ShutdownGrace 0 {
            try {
                sh -c 'trap "echo saving; sleep 0.1; echo saved >&2; echo term >> $0; exit 0" TERM; : > $0; sleep 60 & wait' $using:file
                [IO.File]::AppendAllText($using:file, "continued`n")
            }
            finally { [IO.File]::AppendAllText($using:file, 'finally') }
        } | Out-Null
        Send-WiberMessage notified x
        Wait-Until { Test-Path $file } -For 'the program'
        Unregister-WiberHandler notified

        Get-Content $file | Should -Be 'term', 'finally'
        (Get-WiberConsumerGroup notified).Lag | Should -Be 1
    }
}

Describe 'The guide to nightly jobs' {
    BeforeAll {
        $fanOut, $readPassword = (Get-GuideBlock job-recipes.md)[0], (Get-GuideBlock jobs.md)[-1]
        $ErrorActionPreference = 'Stop'
        $PSDefaultParameterValues = $PSDefaultParameterValues.Clone()
        $PSDefaultParameterValues['*-WiberJob:Timeout'] = 120
        Push-Location (New-Item "$TestDrive/nightly" -ItemType Directory)
        Copy-Item "$PSScriptRoot/../../samples/Import-CheckedCsv.ps1" .
    }

    AfterAll { Pop-Location }

    It 'hashes each file' {
        Set-Content -LiteralPath 'report [1].txt' tea
        (Invoke-Expression $fanOut | Where-Object Hash).Hash | Should -Be (Get-ChildItem -File | Get-FileHash).Hash
    }

    It 'gives each job the current password' {
        $null = New-WiberQueue logins
        $null = Register-WiberHandler logins ([scriptblock]::Create("$readPassword; `$credential.Password.Length"))
        foreach ($secret in 'first', 'the second') {
            Set-Content import.password $secret
            Start-WiberJob logins | Receive-WiberJob -Wait | Should -Be $secret.Length
        }
    }

    It 'reads a CSV file with <Case>' -ForEach @(
        @{ Case = 'semicolons and an empty row'; Text = "Customer;City`na;x`n;`nb;y"; Values = 'a x b y' }
        @{ Case = 'tabs and a title'; Text = "Customers, 2026`n`nCity`tCustomer`nx`ta"; Values = 'a x' }
        @{ Case = 'padded names'; Text = "sep=,`n`"Customer `" , City `na,`"x;`ny`""; Values = "a x;`ny" }
        @{ Case = 'one column'; Text = "Customer`nLee, Ana"; Values = 'Lee, Ana ' }
        @{ Case = 'number signs and quotes'; Text = "#,Customer,City`n#1,a,`"x`n`ny`"`n2,b,24`" z"; Values = "a x`n`ny b 24`" z" }
        @{ Case = 'unnamed columns'; Text = "Customer;Name, first, last;City;;`na;b;x;;"; Values = 'a x' }
    ) {
        Set-Content sample.csv $Text
        "$(./Import-CheckedCsv.ps1 sample.csv Customer | ForEach-Object { $_.Customer, $_.City })" | Should -BeExactly $Values
    }

    It 'rejects a CSV file with <Case> before the first row' -ForEach @(
        @{ Case = 'an open quote'; Text = "Title`nCustomer,City`na,`"x`nb,y`nc,z"; Reason = 'unbalanced quote in line 3' }
        @{ Case = 'an extra field'; Text = "Customer,City`nb,y`na,1,50"; Reason = '3 fields instead of 2' }
        @{ Case = 'the column as its title'; Text = "Customer`nCustomer,City`na,x"; Reason = 'more than one header' }
        @{ Case = 'a padded title'; Text = "Customer;;`nCustomer;City;Amount`na;x;1"; Reason = 'more than one header' }
        @{ Case = 'the column in a note'; Text = "Sorted by;Customer`nCustomer;City`na;x"; Reason = 'more than one header' }
        @{ Case = 'other columns'; Text = "Client,City`na,x"; Reason = 'no header with the column Customer' }
        @{ Case = 'no text'; Text = ''; Reason = 'no header with the column Customer' }
        @{ Case = 'no rows'; Text = "Customer,City`n,"; Reason = 'has no rows' }
        @{ Case = 'an empty cell'; Text = "Customer,City`nb,y`n,x"; Reason = 'a row without a Customer' }
        @{ Case = 'a legacy encoding'; Text = "Customer,City`na,K`u{f6}ln"; Reason = 'neither UTF-8 nor UTF-16' }
    ) {
        Set-Content sample.csv $Text -Encoding Latin1
        { ./Import-CheckedCsv.ps1 sample.csv Customer | ForEach-Object { throw 'returned a row' } } | Should -Throw "*$Reason*"
    }
}
