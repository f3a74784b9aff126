# Handlers: script blocks that work on messages while the session goes on, and what becomes of messages that fail.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster
}

AfterAll {
    Get-WiberHandler | Unregister-WiberHandler
    Stop-ScenarioCluster $cluster
}

Describe 'A handler' {
    It 'works on messages while the session goes on, with its variables and this module' {
        $suffix = 'done'
        $handler = Register-WiberHandler orders { Send-WiberMessage bills "$_ $using:suffix" } -Group billing
        $handler.State | Should -Be Running
        1..20 | Send-WiberMessage orders
        Wait-Until { (Get-WiberHandler orders).Handled -eq 20 } -For 'all orders'
        (Receive-WiberMessage bills).Payload | Should -Be (1..20 | ForEach-Object { "$_ done" })
        $now = Get-WiberHandler orders
        $now.Rate | Should -BeGreaterThan 0
        $now.Failures, $now.LastError | Should -Be 0, $null
        Unregister-WiberHandler orders
        Get-WiberHandler | Should -BeNullOrEmpty
        (Get-WiberConsumerGroup billing).Lag, (Get-WiberConsumerGroup billing).MemberCount | Should -Be 0, 0
    }

    It 'gives a message up after its attempts, which can be sent back' {
        'good', 'bad', 'fine' | Send-WiberMessage picky
        Register-WiberHandler picky { if ($_.Payload -eq 'bad') { throw 'no price' } } -Group pickers -Attempts 2 -Pause 50ms | Out-Null
        Wait-Until { (Get-WiberHandler picky).Lag -eq 0 } -For 'the others'
        $now = Get-WiberHandler picky
        $now.Handled, $now.Failures, $now.DeadLetters, $now.LastError | Should -Be 2, 2, 1, 'no price'
        $now | Unregister-WiberHandler

        $letter = Get-WiberDeadLetter picky.dead
        $letter.Payload, $letter.Reason, $letter.Attempts, $letter.Group, $letter.Source | Should -Be 'bad', 'no price', 2, 'pickers', 'picky[0]@1'
        $letter | Format-List | Out-String | Should -Match 'Reason\s*: no price'
        ($letter | Restore-WiberDeadLetter -PassThru).Offset | Should -Be 3
        Get-WiberDeadLetter picky.dead | Should -BeNullOrEmpty
        (Receive-Committed picky -Group pickers).Payload | Should -Be 'bad'
        (Receive-WiberMessage picky).Offset | Should -Not -Contain 3
        (Get-WiberMessage picky -Last 1).Offset | Should -Be 2
    }

    It 'gives one poisoned message among a thousand up while the leader dies, and gets none of the others again' -Tag InProcess {
        $done = Join-Path $TestDrive 'done'
        1..1000 | Send-WiberMessage crowd
        Register-WiberHandler crowd {
            if ($_.Payload -eq '500') {
                throw 'no price'
            }

            [IO.File]::AppendAllText($using:done, "$($_.Payload)`n")
        } -Group crowd -Attempts 3 -Pause 100ms | Out-Null
        Wait-Until { (Get-WiberHandler crowd).Failures -ge 1 } -For 'the first attempt'
        Get-WiberNode | Where-Object Role -EQ Leader | Stop-WiberNode -Force
        Wait-Until { (Get-WiberHandler crowd).Handled -eq 999 } -For 'the others'
        Unregister-WiberHandler crowd

        Start-WiberCluster -Config $cluster.Config -Timeout 60
        Wait-WiberCluster -AllNodes -Timeout 60
        $letter = Get-WiberDeadLetter crowd.dead
        $letter.Payload, $letter.Reason, $letter.Attempts | Should -Be '500', 'no price', 3
        Receive-Committed crowd -Group crowd | Should -BeNullOrEmpty
        Get-Content $done | Should -Be (1..1000 -ne 500)
    }

    It 'takes an error of a cmdlet or a program as a failure' {
        'x' | Send-WiberMessage strict
        Register-WiberHandler strict { Get-Item /no/such/file } -Group strict -Attempts 1 -DeadLetterTopic lost | Out-Null
        Wait-Until { (Get-WiberHandler strict).DeadLetters -eq 1 } -For 'the dead letter'
        (Get-WiberDeadLetter lost).Reason | Should -Match 'no.such.file'
        Unregister-WiberHandler strict
    }

    It 'commits a message only if the script block succeeds, however it ends' {
        $failing = Join-Path $TestDrive 'failing.ps1'
        Set-Content $failing 'try { throw 1 } catch { exit 4 }'
        $succeeding = 'end', 'return', 'exit', 'break', 'continue', 'caught', 'ignored'
        $reasons = [ordered]@{
            exit3 = 'exit code 3'; nested = 'exit code 5'; script = 'exit code 4'; throw = 'no'; error = 'bad'; stop = '*stopped*'
            skipped = 'exit code 4'
        }
        $succeeding + $reasons.Keys | Send-WiberMessage endings
        Register-WiberHandler endings {
            $ending = $_.Payload
            if ($ending -eq 'return') { return }
            elseif ($ending -eq 'exit') { exit }
            elseif ($ending -eq 'break') { break }
            elseif ($ending -eq 'continue') { continue }
            elseif ($ending -eq 'caught') { try { throw 'no' } catch { } }
            elseif ($ending -eq 'ignored') { Write-Error bad -ErrorAction Continue }
            elseif ($ending -eq 'skipped') { & $using:failing; return 'skipped' }
            elseif ($ending -eq 'exit3') { exit 3 }
            elseif ($ending -eq 'nested') { 1 | ForEach-Object { exit 5 } }
            elseif ($ending -eq 'script') { & $using:failing }
            elseif ($ending -eq 'throw') { throw 'no' }
            elseif ($ending -eq 'error') { Write-Error bad }
            elseif ($ending -eq 'stop') { throw [Management.Automation.PipelineStoppedException]::new() }
        } -Group endings -Attempts 1 | Out-Null
        Wait-Until { (Get-WiberHandler endings).Lag -eq 0 } -For 'all messages'
        Unregister-WiberHandler endings

        $letters = Get-WiberDeadLetter endings.dead
        $letters.Payload | Should -Be @($reasons.Keys)
        $letters | ForEach-Object { $_.Reason | Should -BeLike $reasons[$_.Payload] }
    }

    It 'gives each message a new scope, and runs the one after a stopped script block once' -Tag InProcess {
        $seen = [Collections.Concurrent.ConcurrentQueue[string]]::new()
        1..60 | Send-WiberMessage scoped
        Register-WiberHandler scoped {
            ($using:seen).Enqueue("$_$leftOver")
            $leftOver = '!'
            if ($_.Payload % 20 -eq 10) { throw [Management.Automation.PipelineStoppedException]::new() }
        } -Group scoped -Attempts 1 | Out-Null
        Wait-Until { (Get-WiberHandler scoped).Lag -eq 0 } -For 'all messages'
        Unregister-WiberHandler scoped

        $seen | Should -Be (1..60)
        (Get-WiberDeadLetter scoped.dead).Payload | Should -Be 10, 30, 50
    }

    Context 'with two messages' {
        BeforeAll {
            function Get-HandlerOutput {
                param([string] $Case, [scriptblock] $Block)
                $topic = $Case -replace '\W'
                'a', 'b' | Send-WiberMessage $topic
                Register-WiberHandler $topic $Block -Group $topic -Attempts 1 | Out-Null
                Wait-Until { (Get-WiberHandler $topic).Lag -eq 0 } -For 'both messages'
                (Get-WiberHandler $topic).Output.Text
                Unregister-WiberHandler $topic
            }
        }

        It 'has the message <Place>' -ForEach @(
            @{ Place = 'after a catch'; Block = { try { throw 'no' } catch { $null = $_ }; $_.Payload } }
            @{ Place = 'after a switch'; Block = { switch (1) { 1 { } }; $PSItem.Payload } }
            @{ Place = 'after parameters'; Block = { param($first) switch ($first) { default { } }; $_.Payload } }
            @{ Place = 'in a process block'; Block = { begin { $null = 1 } process { $_.Payload } } }
            @{ Place = 'in $MyInvocation'; Block = { $MyInvocation.UnboundArguments[0].Payload } }
            @{ Place = 'in $input'; Block = { $input | ForEach-Object Payload } }
            @{ Place = 'in $input of a process block'; Block = { process { $input.Payload } } }
        ) {
            Get-HandlerOutput $Place $Block | Should -Be 'a', 'b'
        }

        It 'passes its own and the session''s variables to <Name>' -ForEach @(
            @{ Name = 'parallel blocks'; Block = { $own = "$_"; 1 | ForEach-Object -Parallel { "$using:own $using:shared $using:PSHOME" } } }
            @{ Name = 'thread jobs'; Block = { $own = "$_"; Start-ThreadJob { "$using:own $using:shared $using:PSHOME" } | Receive-Job -Wait } }
            @{ Name = 'local blocks'; Block = { $own = "$_"; 1 | ForEach-Object { "$own $using:shared $using:PSHOME" } } }
            @{ Name = 'a local Invoke-Command'; Block = { Invoke-Command { "$args $using:shared $using:PSHOME" } -ArgumentList "$_" } }
            @{ Name = 'blocks that name a scope'; Block = { $own = "$_"; 1 | ForEach-Object -Parallel { "$using:own $using:global:wide $using:PSHOME" } } }
            @{ Name = 'blocks in variables'; Block = { $own = "$_"; $work = { "$using:own $using:shared $using:PSHOME" }; 1 | ForEach-Object -Parallel $work } }
            @{ Name = 'blocks of the session'; Block = { $own = "$_"; 1 | ForEach-Object -Parallel $using:outer } }
            @{ Name = 'a splatted Invoke-Command'; Block = { $with = @{ Args = "$_" }; Invoke-Command { "$args $using:shared $using:PSHOME" } @with } }
            @{ Name = 'closures'; Block = { $own = "$_"; & { "$own $using:shared $using:PSHOME" }.GetNewClosure() } }
            @{ Name = 'functions'; Block = & { function Show-Message { "$_ $using:shared $using:PSHOME" }; ${function:Show-Message} } }
        ) {
            $own, $shared, $global:wide = 'hidden', 'session', 'session'
            $outer = { "$using:own $using:shared $using:PSHOME" }
            Get-HandlerOutput $Name $Block | Should -Be "a $shared $PSHOME", "b $shared $PSHOME"
        }

        It 'leaves $using: to a remote Invoke-Command' {
            $own = 'hidden'
            $block = { function Invoke-Command { "$($args[0])" }; Invoke-Command { $using:own } -Session s }
            (Get-HandlerOutput remote $block).Trim() | Should -Be '$using:own', '$using:own'
        }

        It 'starts each one with the same location, cluster and preferences' {
            $first, $second = Get-HandlerOutput isolated {
                $preferences = Get-Variable *Preference -Scope Global | Where-Object Value -Is ([ValueType])
                "$PWD $((Get-Location -Stack).Count) $($preferences.Value) $($PSDefaultParameterValues.Count) $((Get-WiberTopic isolated).Config)"
                Disconnect-WiberCluster
                Push-Location TestDrive:/
                $PSDefaultParameterValues['Get-Item:Force'] = $true
                $global:OFS = '+'
                $global:ErrorActionPreference = 'Continue'
                foreach ($each in $preferences) { $each.Value = [int] (-not [int] $each.Value) }
                exit 3
            }
            $first | Should -BeLike "$PWD 0 *Stop*"
            $second | Should -Be $first
            (Get-WiberDeadLetter isolated.dead).Reason | Should -Be 'exit code 3', 'exit code 3'
        }
    }

    It 'rejects a $using: variable that the session does not have' {
        $empty = $null
        New-WiberTopic typos | Out-Null
        Register-WiberHandler typos { $using:empty, $using:env:WIBER_UNSET } -Group typos -ErrorAction Stop | Unregister-WiberHandler
        { Register-WiberHandler typos { $using:misspelled } -Group typos -ErrorAction Stop } | Should -Throw '$using:misspelled has no value*'
    }

    It 'closes its runspace when it is unregistered between two messages' -Tag InProcess {
        $state = [hashtable]::Synchronized(@{})
        1..2000 | Send-WiberMessage busy
        Register-WiberHandler busy {
            ($using:state).Runspace = [runspace]::DefaultRunspace
            [Threading.Thread]::Sleep(5)
        } -Group busy | Out-Null
        Wait-Until { $state.Runspace } -For 'the first message'
        Unregister-WiberHandler busy

        Wait-Until { $state.Runspace.RunspaceStateInfo.State -eq 'Closed' } -For 'the runspace to close'
        $state.Runspace.RunspaceAvailability | Should -Be None
    }

    It 'leaves a message that Unregister-WiberHandler interrupts to the group, without counting an attempt' {
        $started = Join-Path $TestDrive 'started'
        'long' | Send-WiberMessage interrupted
        Register-WiberHandler interrupted { New-Item $using:started; Start-Sleep 600 } -Group interrupted -Attempts 1 -ShutdownGrace 50ms | Out-Null
        Wait-Until { Test-Path $started } -For 'the script block to start'
        Unregister-WiberHandler interrupted

        (Get-WiberConsumerGroup interrupted).OldestUnfinished.Payload | Should -Be 'long'
        (Receive-Committed interrupted -Group interrupted).Payload | Should -Be 'long'
    }

    It 'fails an attempt at -TimeLimit, even in a .NET call, and continues' -Tag InProcess {
        $never = [Threading.ManualResetEventSlim]::new()
        'sleep', 'call', 'next' | Send-WiberMessage limited
        Register-WiberHandler limited {
            if ($_.Payload -eq 'sleep') { Start-Sleep 600 }
            if ($_.Payload -eq 'call') { ($using:never).Wait() }
        } -Group limited -Attempts 1 -TimeLimit 1s | Out-Null
        Wait-Until { (Get-WiberHandler limited).Lag -eq 0 } -For 'all messages'
        $never.Set()
        Unregister-WiberHandler limited

        $letters = Get-WiberDeadLetter limited.dead | Where-Object Payload -NE 'next'
        $letters.Payload | Should -Be 'sleep', 'call'
        $letters.Reason | Should -Be (@('time limit of 1s exceeded') * 2)
    }

    It 'kills the process tree of a program at -TimeLimit' -Skip:(-not $IsLinux) {
        $file = Join-Path $TestDrive 'child'
        'x' | Send-WiberMessage tree
        Register-WiberHandler tree { sh -c 'sleep 60 & echo $! >> $0; wait' $using:file } -Group tree -TimeLimit 1s | Out-Null
        Wait-Until { Get-Content $file -ErrorAction Ignore } -For 'the child to start'
        Unregister-WiberHandler tree
        $child = Get-Content $file -First 1
        Wait-Until { -not [IO.Directory]::Exists("/proc/$child/cwd") } -For 'the child to exit'
    }

    It 'reads members and elements of $using: variables, in named blocks too' {
        $table = @{ Name = 'a' }
        $list = 'b', 'c'
        'x' | Send-WiberMessage members
        Register-WiberHandler members {
            param($Message)
            begin { $text = $using:table.Name }
            end { throw "$text$($using:list[1])$Message" }
        } -Group members -Attempts 1 | Out-Null
        Wait-Until { (Get-WiberHandler members).DeadLetters } -For 'the dead letter'
        (Get-WiberHandler members).LastError | Should -Be 'acx'
        Unregister-WiberHandler members

        (Get-WiberDeadLetter members).Reason | Should -Be 'acx'
    }

    It 'processes messages concurrently with -Parallel, each key in order' -Tag InProcess {
        $together = [Threading.CountdownEvent]::new(3)
        $records = [Collections.Concurrent.ConcurrentQueue[object]]::new()
        0..29 | Send-WiberMessage wide -Key { $_ % 3 } -Payload { @{ number = $_ } }
        $handler = Register-WiberHandler wide {
            $number = $_.Payload.number
            if ($number -lt 3 -and -not (($using:together).Signal() -or ($using:together).Wait(20000))) { throw 'ran alone' }
            ($using:records).Enqueue(@{ Key = $_.Key; Number = $number; Runspace = [runspace]::DefaultRunspace.Id })
        } -Group wide -Parallel 3 -AsJson
        Wait-Until { (Get-WiberHandler wide).Handled -eq 30 } -For 'all messages'
        $handler.Parallel, (Get-WiberHandler wide).Failures | Should -Be 3, 0
        Unregister-WiberHandler wide

        foreach ($key in 0..2) {
            ($records | Where-Object Key -EQ $key).Number | Should -Be (0..29 | Where-Object { $_ % 3 -eq $key })
        }

        $runspaces = $records.Runspace | Sort-Object -Unique
        $runspaces | Should -HaveCount 3
        Get-Runspace | Where-Object Id -In $runspaces | Should -BeNullOrEmpty
        (Get-WiberConsumerGroup wide).Lag | Should -Be 0
    }

    It 'stops only the attempt that exceeds -TimeLimit with -Parallel' {
        'hang', 'a', 'b' | Send-WiberMessage slots
        Register-WiberHandler slots { if ($_.Payload -eq 'hang') { Start-Sleep 600 } } -Group slots -Parallel 2 -TimeLimit 1s -Attempts 1 | Out-Null
        Wait-Until { (Get-WiberHandler slots).Lag -eq 0 } -For 'all messages'
        Unregister-WiberHandler slots
        (Get-WiberDeadLetter slots.dead).Payload | Should -Be 'hang'
    }

    It 'keeps the output and warnings of a failed attempt, and has $PSScriptRoot' -Tag Isolated {
        'x' | Send-WiberMessage verbose
        Register-WiberHandler verbose {
            $PSScriptRoot
            @{ price = 5 }
            $null
            Write-Host 'host'
            Write-Error 'allowed' -ErrorAction Continue
            Write-Warning 'first'
            Write-Warning 'second'
            throw 'no'
        } -Group verbose -Attempts 1 | Out-Null
        Wait-Until { (Get-WiberHandler verbose).DeadLetters } -For 'the dead letter'
        $handler = Get-WiberHandler verbose
        Unregister-WiberHandler verbose

        $handler.Output.Text | Should -Be $PSScriptRoot, '@{price=5}', 'host', 'allowed'
        $handler.Warnings.Text | Should -Be 'first', 'second'
        $handler.LastWarning | Should -Be 'second'
        $handler.Warnings | Out-String | Should -Match '\[0\]@0 +first'
    }

    It 'keeps a bounded amount of output, also while the script block runs' -Tag InProcess {
        $release = [Threading.ManualResetEventSlim]::new()
        'x' | Send-WiberMessage chatty
        Register-WiberHandler chatty { 1..150; 'y' * 5000; $null = ($using:release).Wait(30000) } -Group chatty | Out-Null
        Wait-Until { (Get-WiberHandler chatty).Output.Text -like 'y*' } -For 'the last line'
        $output = (Get-WiberHandler chatty).Output.Text
        $release.Set()
        Unregister-WiberHandler chatty

        $output | Should -Be (52..150 + ('y' * 999 + [char] 0x2026))
    }

    It 'ends with its session' {
        'x' | Send-WiberMessage left
        $pipeline = Start-Pipeline -Config $cluster.Config -Script 'Register-WiberHandler left { } -Group leavers'
        Wait-Until { (Get-WiberConsumerGroup leavers -ErrorAction Ignore).MemberCount -eq 1 } -For 'the member'
        Stop-Pipeline $pipeline | Out-Null
        Wait-Until { (Get-WiberConsumerGroup leavers).MemberCount -eq 0 } -For 'the member to leave' -Seconds 5
    }

    It 'that does not exist is named' {
        { Unregister-WiberHandler nothing -ErrorAction Stop } | Should -Throw '*no handler with the ID, queue or topic "nothing"*'
    }
}
