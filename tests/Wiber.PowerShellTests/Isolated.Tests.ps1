# What only a handler with its own processes does: a script file, or a block with -Isolated. Invoke-Scenario.ps1 repeats the scenarios that both kinds of handlers share.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    $connect = "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)';"
    Push-Location $TestDrive

    # A process that has exited, but is not yet reaped, has no working directory.
    function Wait-Exit {
        param([int[]] $Id)
        Wait-Until { -not $Id.Where({ $IsLinux ? [IO.Directory]::Exists("/proc/$_/cwd") : (Get-Process -Id $_ -ErrorAction Ignore) }) } -For "the exit of $Id"
    }
}

AfterAll {
    Pop-Location
    Stop-ScenarioCluster $cluster
}

Describe 'An isolated handler' {
    BeforeEach {
        $queue = "q$((New-Guid).ToString('n'))"
        $null = New-WiberQueue $queue -Attempts 1
    }

    AfterEach {
        Get-WiberHandler | Unregister-WiberHandler
    }

    It 'starts each attempt with the environment of the registration and the current modules, and leaves no process' {
        Set-Content Tax.psm1 '$rate = 19; function Get-Rate { $rate }'
        Set-Content job.ps1 'param($Name) "$env:WIBER_CASE $(Get-Rate) $([IO.File]::Exists("job.ps1"))"; $env:WIBER_CASE = $Name; $PID'
        $env:WIBER_CASE = 'registered'
        $null = Register-WiberHandler $queue -FilePath job.ps1 -InitializationScript { Import-Module ./Tax.psm1 }
        $env:WIBER_CASE = $null
        Set-Content Tax.psm1 'function Get-Rate { 21 }'
        $output = 'a', 'b' | Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 120 -WarningVariable warned

        $output[0, 2] | Should -Be 'registered 21 True', 'registered 21 True'
        $warned | Should -BeNullOrEmpty
        Get-Process -Id $output[1, 3] -ErrorAction Ignore | Should -BeNullOrEmpty
    }

    It 'copies variables, and rejects a script block that it cannot copy' {
        $settings = '{"a":{"b":{"c":{"d":5}}}}' | ConvertFrom-Json
        $credential = [pscredential]::new('ana', (ConvertTo-SecureString secret -AsPlainText))
        $suffix, $work = '!', { "worked$suffix" }
        $null = Register-WiberHandler $queue -Isolated {
            $using:settings.a.b.c.d
            ($using:credential).GetNetworkCredential().Password
            1 | ForEach-Object { & $using:work }
        }
        Start-WiberJob $queue x | Receive-WiberJob -Wait -Timeout 120 | Should -Be 5, 'secret', 'worked!'

        Unregister-WiberHandler $queue
        $table = @{ Work = $work }
        { Register-WiberHandler $queue -Isolated { $using:table } -ErrorAction Stop } | Should -Throw '$using:table contains a script block*'
    }

    It 'keeps the type and value of a date in a variable, however it is held' {
        class Shift { [timeonly] $Start }
        $zoned, $day, $time = [datetimeoffset] '2026-03-04T01:02:03.1234567+05:30', [dateonly] '2026-03-04', [timeonly] '13:14:15.5'
        $utc = $zoned.UtcDateTime
        $held = [ordered] @{ List = @([pscustomobject] @{ At = $zoned }); Shift = [Shift] @{ Start = $time }; Holidays = @{ $day = $day }
            Queue = [Collections.Queue] @($day, 1); Stack = [Collections.Stack] @(1, $time) }
        $held.Self = $held
        $null = Register-WiberHandler $queue -Isolated {
            $copy = $using:held
            $using:zoned, $using:day, $using:time, $using:utc, $copy.List[0].At, $copy.Shift.Start, $copy.Holidays[$using:day],
                $copy.Queue.Peek(), $copy.Stack.Peek() | ForEach-Object { "$($_.GetType()) $($_.ToString('o'))" }
        }
        Start-WiberJob $queue x | Receive-WiberJob -Wait -Timeout 120 |
            Should -Be ($zoned, $day, $time, $utc, $zoned, $time, $day, $day, $time).ForEach{ "$($_.GetType()) $($_.ToString('o'))" }
    }

    It 'fails only the job whose process ends early, and keeps its output' {
        Set-Content job.ps1 'param($Code) [pscustomobject] @{ Code = $Code }; [Console]::WriteLine("console"); Invoke-Expression $Code'
        $null = Register-WiberHandler $queue -FilePath job.ps1 -Parallel 2
        $jobs = '[Diagnostics.Process]::GetCurrentProcess().Kill()', '[Environment]::Exit(3)', 'Write-Error bad; [Environment]::Exit(0)',
            '[Environment]::Exit(0)' | Start-WiberJob $queue | Wait-WiberJob -Timeout 120

        $jobs.State | Should -Be Dead, Dead, Dead, Done
        $jobs[0].LastError | Should -Match '(?s)^the PowerShell process of the attempt ended with exit code.*console'
        $jobs[1].LastError | Should -Match 'exit code 3'
        $jobs[2].LastError | Should -Match '^bad'
        @(($jobs | Receive-WiberJob 2>$null 6>$null).Code) | Should -HaveCount 4
    }

    It 'names the cause of a crash, and deletes the sockets of its process' {
        $null = Register-WiberHandler $queue -Isolated { $PID; [Environment]::FailFast('boom') }
        $job = Start-WiberJob $queue x | Wait-WiberJob -Timeout 120

        $job.LastError | Should -Match '^exit code -?\d+: Process terminated\.\s+boom\n'
        $id = $job | Receive-WiberJob 2>$null 6>$null
        (Get-ChildItem ([IO.Path]::GetTempPath()) -Name) -match "^(clr-debug-pipe|dotnet-diagnostic|CoreFxPipe).*[-.]$id[-.]" | Should -BeNullOrEmpty
    }

    It 'stops without counting an attempt if its <Folder> folder is gone' -Skip:$IsWindows -ForEach @{ Folder = 'module' }, @{ Folder = 'current' } {
        $null = New-Item "$queue/module", "$queue/current" -ItemType Directory
        Get-ChildItem (Split-Path (Get-ModulePath)) -File | Copy-Item -Destination "$queue/module"
        $output = Invoke-PowerShell "Import-Module ./$queue/module/Wiber.psd1; Connect-WiberCluster -Config '$($cluster.Config)'
            Set-Location $queue/current; `$null = Register-WiberHandler $queue -Isolated { 'ran' }; Set-Location ..
            `$null = Get-WiberHandler; Rename-Item $Folder gone; `$null = Start-WiberJob $queue x -Id first
            while (-not (Get-WiberHandler).LastError) { Start-Sleep -Milliseconds 100 }
            (Get-WiberHandler).State; (Get-WiberHandler).LastError; Unregister-WiberHandler $queue"

        "$output" | Should -BeLike "Failed*the folder */$Folder no longer exists; restart the worker*"
        $null = Register-WiberHandler $queue { 'ran' }
        $job = Get-WiberJob $queue first | Wait-WiberJob -Timeout 120
        $job.State, $job.Attempts | Should -Be Done, 1
    }

    It 'runs finally blocks although programs whose parent has exited hold the output' -Skip:$IsWindows {
        $null = Register-WiberHandler $queue -Isolated -TimeLimit 4s {
            $file, $program = $using:queue, ($IsLinux ? 'setsid sleep' : 'sleep')
            try { sh -c '(env -i sleep 600 &); ($0 600 &); sleep 600' $program } finally { [IO.File]::WriteAllText($file, 'x') }
        }
        (Start-WiberJob $queue x | Wait-WiberJob -Timeout 120).State | Should -Be Dead
        $queue | Should -Exist
    }

    It 'leaves a background program that can print after the worker has exited' -Skip:$IsWindows {
        Set-Content late.sh 'until [ -e $1.go ] || [ ! -e late.sh ]; do sleep .1; done; echo out; echo error >&2; touch $1.done'
        Invoke-PowerShell "$connect `$null = Register-WiberHandler $queue -Isolated { Start-Process sh 'late.sh $queue' }
            `$null = Start-WiberJob $queue x | Wait-WiberJob -Timeout 120; Unregister-WiberHandler $queue"
        Set-Content "$queue.go" ''
        Wait-Until { Test-Path "$queue.done" } -For 'the end of the program'
    }

    It 'fails a script block that a called script ends with [Environment]::Exit' {
        Set-Content first.ps1 '[Environment]::Exit(0)'
        $null = Register-WiberHandler $queue -Isolated { ./first.ps1; 'second' }
        $job = Start-WiberJob $queue x | Wait-WiberJob -Timeout 120

        $job.State | Should -Be Dead
        $job.LastError | Should -BeLike '*exited before the script block ended*'
    }

    It 'fails the attempt whose initialization fails, or that SIGTERM ends' -Skip:$IsWindows {
        $null = Register-WiberHandler $queue -Isolated { sh -c "kill $PID"; Start-Sleep 600 } -InitializationScript {
            if (Test-Path $using:queue) { throw 'expired' }
        }
        (Start-WiberJob $queue x | Wait-WiberJob -Timeout 120).LastError | Should -BeLike '*exit code 143*'
        $null = New-Item $queue
        (Start-WiberJob $queue x | Wait-WiberJob -Timeout 120).LastError | Should -BeLike '*initialization failed: expired*'
        (Get-WiberHandler).State | Should -Be Running
    }

    It 'ends a .NET call and all programs after <Cause>' -Skip:$IsWindows -ForEach @(
        @{ Cause = 'its time limit'; Limit = '5s'; End = { $job | Wait-WiberJob -Timeout 120 } }
        @{ Cause = 'a cancellation'; Limit = 0; End = { $job | Stop-WiberJob -Confirm:$false } }
        @{ Cause = 'a crash'; Limit = 0; End = { Stop-Process $ids[0] -Force } }
    ) {
        $null = Register-WiberHandler $queue -Isolated -TimeLimit $Limit {
            # timeout moves to a process group of its own.
            $program = $IsLinux ? 'timeout 600 sleep' : 'sleep'
            sh -c 'exec >/dev/null 2>&1; sleep 600 & first=$!; $1 600 & echo $PPID $first $! > $0.new; mv $0.new $0' $using:queue $program
            [Threading.Thread]::Sleep(600000)
        }
        $job = Start-WiberJob $queue x
        Wait-Until { Test-Path $queue } -For 'the program'
        $ids = -split (Get-Content $queue)
        $null = & $End
        Wait-Exit $ids
    }

    It 'loses its processes and sockets when its worker is killed' -Skip:$IsWindows {
        $null = Start-WiberJob $queue x
        $temp = New-Item "$TestDrive/t" -ItemType Directory
        Invoke-PowerShell "$connect `$env:TMPDIR = '$temp'; `$worker = `$PID; Register-WiberHandler $queue -Isolated -Wait {
            sh -c 'sleep 600 & echo `$PPID `$! > $queue; kill -KILL `$0; wait' `$using:worker }" 2>$null
        Wait-Exit (-split (Get-Content $queue))
        Get-ChildItem $temp -Filter wiber-* | Should -BeNullOrEmpty
    }

    It 'finishes its job after a signal to the process group of its worker' -Skip:(-not $IsLinux) {
        $job = Start-WiberJob $queue x
        Invoke-PowerShell -NewProcessGroup "$connect `$worker = `$PID; Register-WiberHandler $queue -Isolated -ShutdownGrace 2m -Wait {
            sh -c 'kill -TERM -`$0; until [ -e $queue ]; do sleep .05; done' `$using:worker }" 2>&1 |
            ForEach-Object { if ("$_" -like '*stopping*') { Set-Content $queue '' } }
        ($job | Get-WiberJob).State | Should -Be Done
    }

    It 'reaches a cluster that the session has discovered from an address' {
        Connect-WiberCluster -Uri (Get-WiberNode).Uri
        try {
            $null = Register-WiberHandler $queue -Isolated { (Get-WiberQueue $using:queue).Running; "$((Get-WiberNode).Role)" }
            Start-WiberJob $queue x | Receive-WiberJob -Wait -Timeout 120 | Should -Be 1, Leader
        }
        finally {
            Connect-WiberCluster -Config $cluster.Config
        }
    }

    It 'is not used for a script block, or for a script file with -InProcess' {
        Set-Content job.ps1 '$PID'
        foreach ($code in @{ ScriptBlock = { $PID } }, @{ FilePath = 'job.ps1'; InProcess = $true }, @{ FilePath = 'job.ps1'; Isolated = $false }) {
            $null = Register-WiberHandler $queue @code
            Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 60 | Should -Be $PID
            Unregister-WiberHandler $queue
        }
        { Register-WiberHandler $queue -FilePath job.ps1 -InProcess -Isolated -ErrorAction Stop } | Should -Throw '*contradict*'
        { Register-WiberHandler $queue -InProcess { } -ErrorAction Stop } | Should -Throw -ErrorId 'PositionalParameterNotFound,*'
    }

    It 'works beside another Tomlyn, which its <Place> loads <When> it reads cluster.toml' -Skip:(-not $env:WIBER_OTHER_TOMLYN) -ForEach @(
        foreach ($place in 'session', 'script') { 'before', 'after' | ForEach-Object { @{ Place = $place; When = $_ } } }
    ) {
        $other = "Add-Type -Path '$env:WIBER_OTHER_TOMLYN'; [Tomlyn.Toml]::ToModel('a = 7')['a']"
        $own = "(Get-WiberNode -Config '$($cluster.Config)').Id"
        $code = $When -eq 'before' ? "$other; $own" : "$own; $other"
        if ($Place -eq 'session') {
            $output = Invoke-PowerShell "Import-Module '$(Get-ModulePath)'; $code"
        }
        else {
            Set-Content job.ps1 $code
            $null = Register-WiberHandler $queue -FilePath job.ps1
            $output = Start-WiberJob $queue | Receive-WiberJob -Wait -Timeout 60
        }

        $output | ForEach-Object { "$_" } | Sort-Object | Should -Be '7', 'n1'
    }

    It 'receives the whole message' {
        Set-Content job.ps1 'param($a) $WiberMessage.Stored'
        $null = Register-WiberHandler $queue -FilePath job.ps1
        Send-WiberMessage $queue ([pscustomobject] @{ a = 1 }) -Id own -Key k -Sender ana -Recipient ben -Headers @{ unit = 'kg' }
        Send-WiberMessage $queue -Body ([byte[]] (0, 255))
        $null = Wait-WiberJob $queue -All -Timeout 120
        Get-WiberJob $queue -State Done | Sort-Object Offset | Receive-WiberJob | Should -BeExactly (Get-WiberMessage $queue).Stored
    }

    It 'has the encodings and the customized culture of its registration, even with a long TMPDIR' -Skip:$IsWindows {
        Set-Content job.ps1 {
            param([decimal] $Amount)
            $Amount.ToString(), ([datetime] '2026-03-04').ToString('d'), (Get-Culture).TextInfo.ListSeparator, (Get-Culture).Name
            sh -c 'printf "\344"'
            [string] [char] 0xe4 | sh -c 'od -An -tx1 | tr -d " "'
            [Console]::WriteLine([char] 0xf6)
        }.ToString()
        $temp = New-Item "$TestDrive/$('t' * 100)" -ItemType Directory
        $job = Start-WiberJob $queue '1.234'
        Invoke-PowerShell "$connect `$env:TMPDIR = '$temp'; `$culture = [cultureinfo]::new('de-DE')
            `$culture.NumberFormat.NumberDecimalSeparator = '.'; `$culture.DateTimeFormat.ShortDatePattern = 'yyyy-MM-dd'
            `$culture.TextInfo.ListSeparator = '|'; [cultureinfo]::CurrentCulture = `$culture
            [Console]::OutputEncoding = [Text.Encoding]::GetEncoding(1252); `$OutputEncoding = [Text.Encoding]::GetEncoding(850)
            `$null = Register-WiberHandler $queue -FilePath job.ps1; `$null = Wait-WiberJob $queue -All -Timeout 120; Unregister-WiberHandler $queue"
        $job | Receive-WiberJob -InformationVariable console 6>$null | Should -Be '1.234', '2026-03-04', '|', 'de-DE', 'ä', '840a'
        -join $console | Should -BeExactly 'ö'
    }

    It 'is not needed for a worker to exit during a stuck .NET call in <Place>' -ForEach @(
        @{ Place = 'its block'; Call = '& STUCK' }
        @{ Place = 'ForEach-Object -Parallel'; Call = '1 | ForEach-Object -Parallel STUCK' }
        @{ Place = 'a thread job'; Call = 'Start-ThreadJob STUCK | Wait-Job' }
    ) {
        $block = "{ $Call }".Replace('STUCK', '{ [IO.File]::WriteAllText($using:file, 1); [Threading.Thread]::Sleep(600000) }')
        $null = Start-WiberJob $queue x
        $worker = Start-ThreadJob {
            Import-Module (Join-Path $using:PSScriptRoot 'Scenario.psm1')
            Invoke-PowerShell "$using:connect `$file = '$using:TestDrive/$using:queue'
                `$null = Register-WiberHandler $using:queue -ShutdownGrace 0 $using:block
                while (-not (Test-Path `$file)) { Start-Sleep -Milliseconds 50 }
                Unregister-WiberHandler $using:queue; exit 7"
            $LASTEXITCODE
        }
        try {
            $null = Wait-Job $worker -Timeout 120
            Receive-Job $worker | Should -Be 7
        }
        finally {
            Remove-Job $worker -Force
        }
    }
}
