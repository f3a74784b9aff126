# Worker scripts: initialization, passed script blocks, dry runs, signals and Constrained Language Mode.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    $connect = "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)';"
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'A worker' {
    BeforeEach {
        $name = "w$(New-Guid)"
        $from = @{ Topic = $name; Queue = $name }
        New-PlainQueue $name
        $sent = 1..4 | Send-WiberMessage $name -PassThru

        # Waits for the jobs, and returns the handler's output.
        function Receive-Output {
            ($sent | Wait-WiberJob $name -Timeout 60).LastError -join '' | Should -BeNullOrEmpty
            (Get-WiberHandler $name).Output.Text | Sort-Object
        }
    }

    AfterEach {
        Get-WiberHandler | Unregister-WiberHandler
    }

    It 'runs its initialization once in each runspace' -Tag InProcess {
        $prefix = 'job'
        Register-WiberHandler $name -Parallel 2 -Attempts 1 { Write-Verbose "$(Get-Label)$separator$_" } -InitializationScript {
            function Get-Label { $using:prefix }
            Write-Output 'init'
            $separator = '-'
            $VerbosePreference = 'Continue'
        }
        Receive-Output | Should -Be 'init', 'init', 'job-1', 'job-2', 'job-3', 'job-4'
    }

    It 'keeps global and script variables, and inherits -Verbose' -Tag InProcess {
        Register-WiberHandler $name -Attempts 1 -Verbose 4>$null { Write-Verbose "$((++$global:a))$((++$script:b))" }
        (Receive-Output) -match '^\d+$' | Should -Be 11, 22, 33, 44
    }

    It 'does not join its queue after the initialization <_>' -Tag Isolated -ForEach { throw 'no login' }, { exit 2 }, { Import-Module ./missing.psm1 } {
        $script = $_
        { Register-WiberHandler $name { } -InitializationScript $script } | Should -Throw -ErrorId 'InitializationFailed*'
        (Get-WiberConsumerGroup $name).Generation | Should -Be 0
    }

    It 'ends without failing a job if a replacement runspace cannot be initialized' -Tag InProcess {
        $state = @{ Release = [Threading.ManualResetEventSlim]::new() }
        Register-WiberHandler $name -Attempts 1 -TimeLimit 1s { ($using:state).Release.Wait() } -InitializationScript {
            if (($using:state).Logins++) { throw 'expired' }
        }
        Wait-Until { (Get-WiberHandler).State -eq 'Failed' } -For 'the handler to end'
        $state.Release.Set()
        (Get-WiberHandler).LastError | Should -BeLike '*initialization failed: expired*'
        Receive-Committed @from | Should -HaveCount 4
    }

    It 'ends without failing a job if the initialization of a replacement runspace hangs' -Tag InProcess {
        $state = @{ Release = [Threading.ManualResetEventSlim]::new() }
        Register-WiberHandler $name -Attempts 1 -TimeLimit 1s { ($using:state).Release.Wait() } -InitializationScript {
            if (($using:state).Logins++) { ($using:state).Release.Wait() }
        }
        Wait-Until { (Get-WiberHandler).State -eq 'Failed' } -For 'the handler to end' -Seconds 60
        $state.Release.Set()
        (Get-WiberHandler).LastError | Should -BeLike '*initialization failed: it took longer than*'
        Receive-Committed @from | Should -HaveCount 4
    }

    It 'runs passed script blocks in its own runspace, with the variables that they name' -Tag InProcess {
        $folder = 'accounts'
        function Get-Place([string] $Login) { "$folder/$Login $origin" }
        filter Get-Piped { "$folder/$_ $origin" }
        class Holder { [scriptblock] $Work }
        $origin, $block, $filter, $command = 'session', ${function:Get-Place}, ${function:Get-Piped}, (Get-Command Get-Place)
        $table = [hashtable]::Synchronized(@{ List = @([pscustomobject] @{ Work = $block }); Typed = [Holder] @{ Work = $block } })
        $table.Self = $table
        $object = [pscustomobject] @{ } | Add-Member ScriptMethod Work $block -PassThru
        $extended = @{ } | Add-Member ScriptMethod Work $block -PassThru
        Register-WiberHandler $name -Parallel 2 -Attempts 1 {
            $origin = 'handler'
            $using:block, $using:command, $using:table.List[0].Work, $using:table.Typed.Work | ForEach-Object { & $_ ana }
            'ana' | & $using:filter
            ($using:object).Work('ana')
            ($using:extended).Work('ana')
            ($using:table).IsShared = $true
        }
        Receive-Output | Should -Be (@('accounts/ana handler') * 28)
        $table.IsShared | Should -BeTrue
    }

    It 'runs a block in a reference, a variable or a member of any object in its own runspace' -Tag InProcess {
        $origin, $block = 'session', { $origin }
        $holders = ([ref] { $origin }), [psvariable]::new('work', $block), ([object]::new() | Add-Member Value $block -PassThru)
        Register-WiberHandler $name -Attempts 1 { $origin = 'handler'; foreach ($holder in $using:holders) { & $holder.Value } }
        Receive-Output | Should -Be (@('handler') * 12)
    }

    It 'rejects a block in <_>' -Tag InProcess -ForEach '[Collections.Generic.HashSet[object]] @({ })', '[Tuple]::Create(1, { })', '[ValueTuple]::Create(1, { })',
        '[psvariable]::new("work", { }, "ReadOnly")' {
        $holder = Invoke-Expression "@{ Work = $_ }"
        { Register-WiberHandler $name { $using:holder } -ErrorAction Stop } | Should -Throw '$using:holder has a script block*'
    }

    It 'rejects a closure, and the methods of a class' -Tag InProcess {
        $closure = @{ Work = { 1 }.GetNewClosure() }
        { Register-WiberHandler $name { $using:closure } -ErrorAction Stop } | Should -Throw '$using:closure has a script block*'
        class Account { [void] Save() { } }
        $account = [Account]::new()
        { Register-WiberHandler $name { $using:account } -ErrorAction Stop } | Should -Throw '*methods of class Account*'
    }

    It 'ends without committing after <_>' -ForEach @(
        { $WhatIfPreference = $true; Set-Variable work 1; Set-Variable log 1 -WhatIf:$false }
        { $item = @{ WhatIf = $true }; New-Item TestDrive:/dry @item }
        { try { Set-Variable work 1 -WhatIf } finally { Set-Variable other 1 } }
        { $dry = $true; foreach ($items in @(1), @()) { $items | Set-Content TestDrive:/dry -WhatIf:$dry } }
        { Set-Location TestDrive:; New-Item dry -Force -WhatIf; Set-Location (New-Item (New-Guid) -Type Directory); New-Item dry -Force }
        { function Set-Row { [CmdletBinding(SupportsShouldProcess)] param() $PSCmdlet.ShouldProcess('row') }; Invoke-Expression 'Set-Row -WhatIf' }
    ) {
        $block = $_
        { Register-WiberHandler $name $block -Attempts 1 -Parallel 2 -Wait } | Should -Throw '*would commit*'
        (Receive-Committed @from).Attempt | Should -Be 1, 1, 1, 1
    }

    It 'commits after a rehearsal that precedes the real call' {
        Register-WiberHandler $name -Attempts 1 { Set-Variable done 1 -WhatIf; Set-Variable done 1; $done }
        (Receive-Output) -eq 1 | Should -HaveCount 4
    }

    It 'commits after the rehearsal of a function' {
        Register-WiberHandler $name -Attempts 1 {
            function Set-Row { [CmdletBinding(SupportsShouldProcess)] param([string[]] $Id) $PSCmdlet.ShouldProcess($Id); Set-Variable row $Id }
            Set-Row "$_", b -WhatIf
            Set-Row "$_", b -Confirm:$false
        }
        (Receive-Output) -eq 'True' | Should -HaveCount 4
    }

    It 'fails only the job whose parallel block ran a failed script' {
        Set-Content TestDrive:/odd.ps1 'exit $args[0] % 2'
        Register-WiberHandler $name -Attempts 1 -Parallel 2 {
            $script = Convert-Path TestDrive:/odd.ps1
            0, [int] "$_", 0 | ForEach-Object -ThrottleLimit 1 -Parallel { & $using:script $_ }
        }
        ($sent | Wait-WiberJob $name -Timeout 60).State | Should -Be Dead, Done, Dead, Done
    }

    It 'is <State> after <Block>' -ForEach @(
        @{ State = 'Dead'; Block = { TestDrive:/stray.ps1; 'work' } }
        @{ State = 'Dead'; Block = { [CmdletBinding()] param() process { try { 1, 2 | ForEach-Object { break } } finally { Get-Date } } } }
        @{ State = 'Done'; Block = { foreach ($row in 1, 2) { TestDrive:/stray.ps1 } } }
        @{ State = 'Done'; Block = { [CmdletBinding()] param() do { 1 | ForEach-Object { break } } while ($true); continue } }
    ) {
        Set-Content TestDrive:/stray.ps1 'continue'
        Register-WiberHandler $name -Attempts 1 $Block
        $jobs = $sent | Wait-WiberJob $name -Timeout 60
        $jobs.State | Should -Be (@($State) * 4)
        "$($jobs[0].LastError)" | Should -BeLike ($State -eq 'Dead' ? '*outside a loop*line*' : '')
    }

    It 'reports a failed Start-Process, whatever the text of its error' {
        Register-WiberHandler $name -Attempts 1 {
            # Linux needs no proxy for Start-Process, so the block installs it in another runspace.
            $shell = [powershell]::Create()
            [Wiber.PowerShell.ModuleCleanup].Assembly.GetType('Wiber.PowerShell.Handlers.StartProcessProxy')::Define($shell.Runspace)
            $shell.AddScript('try { Start-Process "./cannot find all the information" -NoNewWindow } catch { "reported" }').Invoke()
            $shell.Dispose()
        }
        Receive-Output | Should -Be (@('reported') * 4)
    }

    It 'leaves the jobs of the dry run <_>' -ForEach @(
        { function Invoke-Nightly { [CmdletBinding(SupportsShouldProcess)] param() Get-Outer $from }; Invoke-Nightly -WhatIf }
        { $WhatIfPreference = $true; Get-Outer $from }
        { $WhatIfPreference = $true; Start-Inner $from | Should -BeNullOrEmpty }
        { Get-Outer $from | ForEach-Object { $item = @{ WhatIf = $true }; New-Item TestDrive:/dry @item } }
        { Get-Outer $from | ForEach-Object { $WhatIfPreference = $true; New-Item TestDrive:/dry } }
    ) {
        $modules = {
            function Get-Inner([hashtable] $From) { Receive-WiberMessage @From }
            function Start-Inner([hashtable] $From) { Register-WiberHandler $From.Queue { } }
        }, { function Get-Outer([hashtable] $From) { Get-Inner $From } } | ForEach-Object { New-Module $_ | Import-Module -Global -PassThru }
        try { $null = & $_ 3>$null } catch { $_.FullyQualifiedErrorId | Should -BeLike 'NotCommitted,*' }
        Receive-Committed @from | Should -HaveCount 4
        $modules | Remove-Module
    }

    It 'stops its other jobs after the grace if it cannot continue' {
        $state = @{ Finished = $false }
        $block = { if ("$_" -eq 1) { Start-Sleep 60; ($using:state).Finished = $true }; Invoke-Expression 'Set-Variable work 1 -WhatIf' }
        { Register-WiberHandler $name $block -Parallel 2 -ShutdownGrace 1s -Wait } | Should -Throw '*would commit*'
        $state.Finished | Should -BeFalse
    }

    It 'finishes its job after SIGTERM with <Ending>' -Skip:$IsWindows -ForEach @(
        @{ Ending = '-Wait'; Log = '*finished 1*' }
        @{ Ending = '; while (Get-WiberHandler) { Start-Sleep -Milliseconds 50 }; $state.Stopping = $true' }
    ) {
        # The job ends only after the shutdown has begun, which a foreground worker logs.
        $release = Join-Path $TestDrive $name
        $script = "$connect `$state = @{ }; `$null = Register-WiberHandler $name -ShutdownGrace 1m {
            sh -c `"kill -TERM `$PID`"
            while (-not (`$using:state.Stopping -or (Test-Path '$release'))) { Start-Sleep -Milliseconds 50 }
            `"finished `$_`"
        } $Ending"
        $lines = Invoke-PowerShell $script 2>&1 | ForEach-Object { "$_"; if ("$_" -like '*stopping*') { Set-Content $release '' } }
        if ($Log) { "$lines" | Should -BeLike $Log }
        (Receive-Committed @from).Payload | Should -Be 2, 3, 4
    }

    It 'leaves the jobs <Left> after kill <Signal> during <Call>' -Skip:(-not $IsLinux) -ForEach @(
        @{ Signal = '-INT 0'; Call = 'sh work.sh'; Left = 2, 3, 4 }
        @{ Signal = '-TERM 0'; Call = 'Start-Process sh work.sh -Wait'; Left = 2, 3, 4 }
        @{ Signal = '-TERM $PPID'; Call = 'sh work.sh'; Left = 3, 4 }
    ) {
        # Job 1 has no program. Both jobs end only after the shutdown has begun.
        $folder = New-Item (Join-Path $TestDrive $name) -ItemType Directory
        Set-Content $folder/work.sh "trap 'exit 0' INT TERM; until [ -e started ]; do sleep .05; done; kill $Signal
            until [ -e release ]; do sleep .05; done"
        Invoke-PowerShell -NewProcessGroup "$connect Set-Location '$folder'
            Register-WiberHandler $name -Parallel 2 -Attempts 1 -ShutdownGrace 1m {
                if (`$_.Payload -eq 2) { $Call; return }
                Set-Content started ''
                while (-not (Test-Path release)) { Start-Sleep -Milliseconds 50 }
            } -Wait" 2>&1 | ForEach-Object { if ("$_" -like '*stopping*') { Set-Content $folder/release '' } }
        $jobs = Receive-Committed @from
        $jobs.Payload | Sort-Object | Should -Be $Left
        $jobs.Attempt | Get-Unique | Should -Be 1
    }

    It 'repeats a job whose program received the Ctrl+C for another command, with <_>' -Skip:(-not $IsLinux) -ForEach 'a queue', 'a group' {
        $group = $_ -eq 'a group' ? "g$name" : $name
        $folder = New-Item (Join-Path $TestDrive $name) -ItemType Directory
        Set-Content $folder/work.sh 'trap "exit 0" INT; until [ -e ready ]; do sleep .05; done; mkdir once && kill -INT 0; echo $1 >> done'
        Invoke-PowerShell -NewProcessGroup "$connect Set-Location '$folder'
            Register-WiberHandler $name $($group -eq $name ? '' : "-Group $group") -Attempts 1 { & (Get-Command sh) work.sh `$_.Payload }
            try { Set-Content ready ''; Start-Sleep 60 } finally { `$null = Wait-WiberConsumerGroup $group -Timeout 60 }"
        Get-Content $folder/done | Sort-Object | Should -Be 1, 2, 3, 4
    }

    It 'finishes its job when -Wait is stopped, as by Ctrl+C' {
        $release = Join-Path $TestDrive $name
        $worker = Start-Pipeline $cluster.Config "Register-WiberHandler $name -ShutdownGrace 1m -Wait {
            Set-Content '$release.started' ''
            while (-not (Test-Path '$release')) { Start-Sleep -Milliseconds 50 } }"
        Wait-Until { Test-Path "$release.started" } -For 'the job'
        $worker.Running.IsCompleted | Should -BeFalse
        $stopping = $worker.Shell.BeginStop($null, $null)
        Set-Content $release ''
        Wait-Until { $stopping.IsCompleted } -For 'the stop'
        $queue = Get-WiberQueue -Queue $name
        $worker.Shell.Dispose()
        $queue.MemberCount | Should -Be 0
        $queue.Done | Should -BeGreaterThan 0
    }

    It 'is warned if its script ends before the work' {
        $lines = Invoke-PowerShell "$connect `$null = Register-WiberHandler $name -Group g$name { }
            while ((Get-WiberHandler).Handled -lt 4) { Start-Sleep -Milliseconds 20 }
            `$null = Register-WiberHandler $name -ShutdownGrace 0 { Start-Sleep 60 } -WarningAction Ignore" 2>&1
        $lines | Should -HaveCount 1
        "$lines" | Should -BeLike "*stopped the handler of $name. Add -Wait*"
    }

    It 'is warned if its script ends without waiting, even if no job is left' {
        $lines = Invoke-PowerShell "$connect `$left = [Threading.CountdownEvent]::new(4)
            `$null = Register-WiberHandler $name { (`$using:left).Signal() }; `$null = `$left.Wait(60000)" 2>&1
        "$lines" | Should -BeLike "*stopped the handler of $name. Add -Wait*"
    }

    It 'ends its script with exit code 1 and no output after <_>' -ForEach @(
        '{ } -InitializationScript { throw 1 }'
        '{ Set-Variable work 1 -WhatIf } -Wait'
        '{ Invoke-Expression ''Set-Variable work 1 -WhatIf'' } -Wait'
    ) {
        Invoke-PowerShell "$connect Register-WiberHandler $name $_; 'continued'" 2>$null | Should -BeNullOrEmpty
        $LASTEXITCODE | Should -Be 1
    }

    It 'keeps its time limit under a default for -Timeout' {
        $PSDefaultParameterValues = $PSDefaultParameterValues + @{ '*-Wiber*:Timeout' = 60 }
        Register-WiberHandler $name -Attempts 1 -TimeLimit 100ms { Start-Sleep 30 }
        ($sent[0] | Wait-WiberJob $name).LastError | Should -BeLike 'time limit of 100ms*'
        Get-WiberMessage $name -Consistency Linearizable | Should -HaveCount 4
    }

    It 'shows its jobs and output in Constrained Language Mode' {
        $lines = Invoke-PowerShell "`$ExecutionContext.SessionState.LanguageMode = 'ConstrainedLanguage'; $connect
            `$null = Register-WiberHandler $name -Attempts 1 { 'written' + [char] 7; throw 'broken' }
            Send-WiberMessage $name 5 -Id fifth -PassThru | Wait-WiberJob $name -Timeout 60 | Out-String -Width 200
            (Get-WiberHandler).Output | Out-String -Width 200"
        "$lines" | Should -Match 'fifth +Dead +\d\d:\d\d +5 +broken.* fifth +written\?'
    }

    It 'runs, fails, postpones and commits jobs in Constrained Language Mode' {
        Set-Content TestDrive:/fail.ps1 'exit 1'
        $script = {
            param([hashtable] $From, [string] $Folder)
            Receive-WiberMessage @From -ManualCommit -MaxMessages 1 | Complete-WiberMessage
            Register-WiberHandler $From.Queue -Attempts 1 -InitializationScript { function Get-Mode { $ExecutionContext.SessionState.LanguageMode } } {
                [CmdletBinding()] param([object] $Job)
                process {
                    if ("$Job" -eq 2) { Suspend-WiberMessage $_ 1h }
                    elseif ("$Job" -eq 3) { & "$using:Folder/fail.ps1"; 'ignored' }
                    else { Deny-WiberMessage $_ "$(Get-Mode) $input" }
                }
            }
        }
        $shell = [powershell]::Create()
        try {
            $shell.AddScript($connect).Invoke()
            $shell.Commands.Clear()
            $shell.Runspace.SessionStateProxy.LanguageMode = 'ConstrainedLanguage'
            $shell.AddScript("$script").AddArgument($from).AddArgument("$TestDrive").Invoke()
            $shell.Streams.Error | Should -BeNullOrEmpty
            ($sent[2, 3] | Wait-WiberJob $name -Timeout 60).LastError -replace '(?s)\s*\n.*' | Should -Be 'exit code 1', 'ConstrainedLanguage 4'
            ($sent | Get-WiberJob $name).State | Should -Be Done, Postponed, Dead, Dead
        }
        finally {
            $shell.Dispose()
        }
    }
}
