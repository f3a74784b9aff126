# The record of a job: what its handler printed, when and where it ran, and why it failed.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    Push-Location $TestDrive
    New-PlainQueue kept, plain, limited, doomed, denied, typo, earlier, logged
    $null = Register-WiberHandler kept -KeepOutput -Attempts 1 { & ([scriptblock]::Create($_.Payload)) }
    $null = Register-WiberHandler plain -Attempts 1 { & ([scriptblock]::Create($_.Payload)) }

    function Invoke-Job {
        param([scriptblock] $Code, [string] $Queue = 'kept')
        Send-WiberMessage $Queue "$Code" -PassThru | Wait-WiberJob $Queue -Timeout 60
    }

    # Returns the text of the latest output, as the CLI and the dashboard show it.
    function Get-Text {
        param([string] $Topic = 'kept')
        $stored = Get-WiberMessage "$Topic.job-output" -Last 1
        $output = [Wiber.Client.Api.Groups.JobOutput] @{
            Payload = [byte[]] ($stored.Payload -is [string] ? [Text.Encoding]::UTF8.GetBytes($stored.Payload) : $stored.Payload)
            ContentType = $stored.ContentType
        }
        $output.GetText()
    }

    # Returns a job whose output was replaced.
    function New-StoredJob {
        param([string] $Payload, [string] $ContentType)
        Invoke-Job { 1 }
        Send-WiberMessage kept.job-output $Payload -ContentType $ContentType -Key (Get-WiberMessage kept.job-output -Last 1).Key
    }
}

AfterAll {
    Get-WiberHandler | Unregister-WiberHandler
    Pop-Location
    Stop-ScenarioCluster $cluster
}

Describe 'Kept output' {
    It 'has the objects as they were written, and the other streams in order' -Tag Isolated {
        $row, $warning, $pair, $shown, $text = Invoke-Job {
            $row = [pscustomobject] @{ Day = [datetime] '2026-03-04'; Sizes = @{ Small = 1L } }
            $row
            $row.Day = 'changed'
            Write-Warning careful
            , (1, 2)
            Write-Host shown
            "a`0b"
        } | Receive-WiberJob -ErrorAction Stop *>&1
        $row.Day | Should -Be ([datetime] '2026-03-04')
        $row.Sizes.Small | Should -BeOfType long
        $warning | Should -BeOfType System.Management.Automation.WarningRecord
        "$warning|$pair|$shown|$text" | Should -BeExactly "careful|1 2|shown|a`0b"
        Get-Text | Should -Not -Match changed
        Invoke-Job { } | Receive-WiberJob -ErrorAction Stop | Should -BeNullOrEmpty
    }

    It 'reads <Text> after <Code>' -ForEach @(
        @{ Code = { 1, 2 | ForEach-Object { [pscustomobject] @{ N = $_ }; Write-Host "h$_" } }; Text = '@{N=1}|h1|@{N=2}|h2' }
        @{ Code = { [pscustomobject] @{ N = 1 }; [pscustomobject] @{ M = 2 } | Format-List; 'end' }; Text = '@{N=1}|M : 2|end' }
        @{ Code = { [pscustomobject] @{ N = 1 }; [pscustomobject] @{ M = 2 } | Out-Host }; Text = '@{N=1}|M|-|2' }
        @{ Code = { [pscustomobject] @{ N = 1 }; exit 1 }; Text = '@{N=1}' }
        @{ Code = { [pscustomobject] @{ N = 1 }; throw 'no' }; Text = '@{N=1}|ERROR: no' }
        @{ Code = { [pscustomobject] @{ A = 1..11; B = @{ C = $null } } }; Text = '@{A={1, 2, *, 10…}; B=@{C=}}' }
        @{ Code = { 'a b' | Measure-Object -Word }; Text = '@{Lines=; Words=2; Characters=; Property=}' }
        @{ Code = { $o = [pscustomobject] @{ N = 1 }; $o | Add-Member Me $o; $o }; Text = '@{N=1; Me=@{N=1; Me=*}}' }
        @{ Code = { Write-Host a -NoNewline; Write-Host b -ForegroundColor Red; $Host.UI.WriteErrorLine('c') }; Text = 'ab|c' }
        @{ Code = { Write-Warning a; Write-Verbose b -Verbose; Write-Information c -InformationAction 2 }; Text = 'WARNING: a|VERBOSE: b|c' }
        @{ Code = { 1 | ForEach-Object -Parallel { Write-Host once } }; Text = 'once' }
        @{ Code = { Clear-Host; $Host.UI.RawUI.WindowTitle = 'x'; "`e[31mred`e[0m" }; Text = 'red' }
        @{ Code = { ([pscustomobject] @{ N = 1 } | Format-Table)[-1]; 'survived' }; Text = 'survived' }
    ) {
        $null = Invoke-Job $Code
        (Get-Text) -split '\s*\n' -ne '' -join '|' | Should -BeLikeExactly $Text
    }

    It 'does not repeat a large property in the text' {
        $job = Invoke-Job { [pscustomobject] @{ Page = 'x' * 600000; N = 1 } }
        ($job | Receive-WiberJob -ErrorAction Stop).Page.Length | Should -Be 600000
        Get-Text | Should -Match '^@\{Page=x{120}…; N=1\}'
    }

    It 'is compressed before the limit applies' {
        Set-Content app.log (1..1000)
        Invoke-Job { Get-Content app.log } | Receive-WiberJob -ErrorAction Stop | Should -Be (1..1000)
        Get-Text | Should -Be "$(1..1000 -join "`n")`n"
        $job = Invoke-Job { 1..10 | ForEach-Object { 'x' * 100000 } }
        ($job | Receive-WiberJob -ErrorAction SilentlyContinue -ErrorVariable errors).Count | Should -Be 10
        $errors.FullyQualifiedErrorId | Should -BeLike 'IncompleteJobOutput,*'
    }

    It 'has the start and the end of output that is too large' {
        $job = Invoke-Job {
            'first'
            1..100 | ForEach-Object { [Convert]::ToBase64String([Security.Cryptography.RandomNumberGenerator]::GetBytes(10KB)) }
            'last'
        }
        $received = $job | Receive-WiberJob -ErrorAction SilentlyContinue -ErrorVariable errors
        $received[0, -1] | Should -Be first, last
        $received.Count | Should -BeLessThan 102
        $errors.FullyQualifiedErrorId | Should -BeLike 'IncompleteJobOutput,*'
        Get-Text | Should -Match '(?s)^first\n.*output omitted.*\nlast\n$'
    }

    It 'has no secure string' {
        $job = Invoke-Job {
            $login = [pscredential]::new('ana', (ConvertTo-SecureString hunter -AsPlainText))
            [pscustomobject] @{ Server = 'db1'; Login = $login }
            $login, $login.Password, $login.GetNetworkCredential(), @{ Password = $login.Password }
            Write-Error failed -TargetObject $login -ErrorAction Continue
        }
        $received = $job | Receive-WiberJob -ErrorAction SilentlyContinue
        $received[0].Server, $received[1].UserName | Should -Be db1, ana
        "$($received[1].Password)" | Should -Be System.Security.SecureString
        $stored = (Get-WiberMessage kept.job-output -Last 1).Payload
        $stored -is [string] ? $stored : [Text.Encoding]::UTF8.GetString($stored) | Should -Not -Match '<SS|hunter'
    }

    It 'has nothing that an error captured but does not display' {
        $job = Invoke-Job {
            $token = 'hun' + 'ter'
            $request = [Net.Http.HttpRequestMessage]::new('GET', 'http://127.0.0.1/')
            $request.Headers.Add('Authorization', "Bearer $token")
            function Send-Request { [CmdletBinding()] param($Token, $Target) Write-Error denied -TargetObject $Target }
            Send-Request $token $request -ErrorAction Continue 2>&1
            Send-Request $token $request -ErrorAction Continue
            $row = [pscustomobject] @{ Server = 'db1' }
            foreach ($target in $request, $row) {
                try { Send-Request $token $target -ErrorAction Stop } catch { [pscustomobject] @{ Error = $_; Row = $row } }
            }
            Write-Error denied -TargetObject $request -ErrorAction Stop
        }
        $received = $job | Receive-WiberJob -ErrorAction SilentlyContinue
        "$($received[0])", $received[1].Error.Exception.Message, $received[2].Row.Server | Should -Be denied, denied, db1
        $stored = (Get-WiberMessage kept.job-output -Last 1).Payload
        $stored -is [string] ? $stored : [Text.Encoding]::UTF8.GetString($stored) | Should -Not -Match hunter
    }

    It 'can contain every character' {
        $job = Invoke-Job {
            $text = -join [char[]] (0..160 + 0xdc00, 0xd800, 0xfffe, 0xffff)
            $text, [pscustomobject] @{ $text = $text }
            Write-Warning $text
            Write-Progress $text
            Write-Error $text -ErrorId $text -TargetObject $text -ErrorAction Continue
        }
        $job.LastError | Should -BeNullOrEmpty
        $job | Receive-WiberJob -ErrorAction Continue *>&1 | Should -HaveCount 4
    }

    It 'of a failed job precedes its error, and errors keep their ID, category and target' {
        $text, $allowed, $failure = Invoke-Job {
            'partial'
            Write-Error busy -ErrorId Locked -Category ResourceBusy -TargetObject 7 -ErrorAction Continue
            Get-Item gone
        } | Receive-WiberJob -ErrorAction Continue 2>&1
        $text, "$allowed", $allowed.CategoryInfo.Category, $allowed.TargetObject | Should -Be partial, busy, ResourceBusy, 7
        ($allowed, $failure, $failure.Exception.InnerException.ErrorRecord).FullyQualifiedErrorId -replace ',.*' |
            Should -Be Locked, NoJobOutput, PathNotFound
        "$failure" | Should -BeLike '*is dead: *gone*'
    }

    It 'survives a time limit during <_>' -ForEach 'Start-Sleep 60', '[Threading.Thread]::Sleep(20000)' {
        $null = Register-WiberHandler limited -KeepOutput -Attempts 1 -TimeLimit 2s (
            [scriptblock]::Create("[pscustomobject] @{ Host = 'db1' }; 'connecting'; $_"))
        $job = Invoke-Job { } limited
        Unregister-WiberHandler limited
        $job.LastError | Should -BeLike 'time limit*connecting'
        Get-Text limited | Should -BeLike '*db1*connecting*'
    }

    It 'of 0.5.0 is readable' {
        $start = '<Objs Version="1.1.0.1" xmlns="http://schemas.microsoft.com/powershell/2004/04">'
        $sample = "12`nbusy`n`01$start`n  <I32>12</I32>`n</Objs>`02$start`n  <S>busy</S>`n</Objs>"
        $number, $failure = New-StoredJob $sample application/vnd.wiber.powershell | Receive-WiberJob -ErrorAction Continue 2>&1
        $number | Should -BeOfType int
        "$failure $($failure.FullyQualifiedErrorId)" | Should -BeLike 'busy JobError,*'
        Get-Text | Should -Be "12`nbusy`n"
    }

    It 'keeps the tags of information records' {
        $tagged, $plain = Invoke-Job { Write-Information 7 -Tags audit, 'a,b-->'; Write-Information '<!--x-->' } |
            Receive-WiberJob -ErrorAction Stop 6>&1
        $tagged.MessageData | Should -BeOfType int
        $tagged.Tags | Should -Be audit, 'a,b-->'
        "$plain $($plain.Tags.Count)" | Should -Be '<!--x--> 0'
    }

    It 'continues after a record that cannot be read' {
        $records = '<Objs', [Management.Automation.PSSerializer]::Serialize('later') -replace '^', "`01"
        $failure, $later = New-StoredJob (-join $records) application/vnd.wiber.powershell |
            Receive-WiberJob -ErrorAction Continue 2>&1
        "$($failure.FullyQualifiedErrorId) $later" | Should -BeLike 'IncompleteJobOutput,* later'
    }

    It 'is rejected if it is corrupt, or if its chunks together expand past the limit' {
        $buffer = [IO.MemoryStream]::new()
        $deflate = [IO.Compression.DeflateStream]::new($buffer, [IO.Compression.CompressionLevel]::Optimal)
        $deflate.Write([Text.Encoding]::UTF8.GetBytes('x' * 1MB), 0, 1MB)
        $deflate.Dispose()
        foreach ($payload in "`0Z?", "`0Z////", ("`0Z$([Convert]::ToBase64String($buffer.ToArray()))" * 33)) {
            $job = New-StoredJob $payload application/vnd.wiber.powershell.compressed
            { $job | Receive-WiberJob -ErrorAction Stop } | Should -Throw -ErrorId 'IncompleteJobOutput,*'
        }
    }
}

Describe 'A script block' {
    It 'runs in a single-threaded apartment on Windows' -Skip:(-not $IsWindows) {
        Invoke-Job { "$([Threading.Thread]::CurrentThread.GetApartmentState())" } | Receive-WiberJob | Should -Be STA
    }

    It 'of a killed worker loses its programs, but not those of a finished job' -Skip:(-not $IsLinux) {
        Set-Content lock.sh 'exec 9> $1; flock 9; (while [ -e $1 ]; do sleep 0.1; done) & wait'
        $worker = Start-Job -ArgumentList (Get-ModulePath), $cluster.Config -WorkingDirectory $TestDrive {
            Import-Module $args[0]
            Register-WiberHandler doomed -Config $args[1] {
                Start-Process sh 'lock.sh', $_.Payload -RedirectStandardOutput out -RedirectStandardError err
                Start-Sleep 2
                if ($_.Payload -eq 'running') { New-Item killed; Stop-Process $PID -Force }
            }
            Start-Sleep 300
        }
        try {
            'finished', 'running' | Send-WiberMessage doomed -Key same
            Wait-Until { Test-Path killed } -For 'the worker that is killed'
            $free = 'running', 'finished' | ForEach-Object { flock -w ($_ -eq 'running' ? 20 : 0) $_ echo $_ }
            $free | Should -Be running
        }
        finally {
            Remove-Item finished, running -ErrorAction Ignore
            Remove-Job $worker -Force
        }
    }
}

Describe 'The record of a job' {
    It 'has a transcript with each line once, which ends with the attempt, in the queue <_>' -ForEach kept, plain {
        $null = Invoke-Job {
            Start-Transcript job.log -UseMinimalHeader
            'line1'; Write-Host line2; Write-Error line3 -ErrorAction Continue; [pscustomobject] @{ N = 'line4' }
            exit 1
        } $_
        $null = Invoke-Job { Write-Host line5 } $_
        (Select-String 'line\d' job.log).Matches.Value | Should -Be line1, line2, line3, line4
    }

    It 'does not wait for the properties of an object that is not kept' {
        (Invoke-Job { [Threading.Tasks.TaskCompletionSource[int]]::new().Task } plain).State | Should -Be Done
    }

    It 'has the cause, worker and payload without any option, and no control characters' {
        $job = Invoke-Job { [pscustomobject] @{ Disk = 'archive' } | Format-Table; Write-Host "`e[31mlocked`a"; exit 1 } plain
        $job.LastError | Should -BeLike 'exit code 1*archive*locked\x07'
        $job.Host, $job.ProcessId, $job.WorkerName | Should -Be ([Environment]::MachineName), $PID, "$([Environment]::MachineName)/$PID"
        $job.Payload | Should -BeLike '*Format-Table*'
        $job | Out-String -Width 80 | Should -Match '(?s)\d\d:\d\d.*locked'
        $job | Send-WiberMessage alerts -AsJson
        (Get-WiberMessage alerts -AsJson).Payload.Queue | Should -Be plain
    }

    It 'is awaited and received without a survey of the nodes' {
        $job = Invoke-Job { 1 }
        $metrics = [uri]::new((Get-WiberNode).Uri, '/metrics')
        function Measure-Request {
            $lines = (Invoke-RestMethod $metrics -NoProxy) -split "`n" -match '^wiber_http_requests_total'
            ($lines -replace '.* ' | Measure-Object -Sum).Sum
        }

        $before = Measure-Request
        1..50 | ForEach-Object { $job | Receive-WiberJob -Wait } | Should -HaveCount 50

        # Each call reads the state and the output. The rest is for the handlers' heartbeats and leases.
        (Measure-Request) - $before | Should -BeLessThan 150
    }

    It 'is selected by time and by run, and has its start and duration' {
        $null = New-WiberSchedule nightly '0 2 29 2 *' kept 'Start-Sleep -Milliseconds 100; exit 1' *>&1
        $null = Start-WiberSchedule nightly
        $job = Get-WiberJob kept -Run nightly | Wait-WiberJob -Timeout 60
        $job.Duration.TotalMilliseconds | Should -BeGreaterThan 50
        $job.StartedAt | Should -Not -BeNullOrEmpty
        $schedule = Get-WiberSchedule nightly
        $schedule.RecentRuns.Id, $schedule.LastOutcome | Should -Be $job.Id, Dead
        (Get-WiberJob kept -After 1h).Id | Should -Contain $job.Id
        Get-WiberJob kept -Before 1h | Should -BeNullOrEmpty
    }

    It 'is followed on the host while it runs, and returns only its objects' -Tag Isolated {
        $seen = Join-Path $TestDrive "$(New-Guid)"
        $sent = Send-WiberMessage kept "Write-Warning waiting; while (-not (Test-Path '$seen')) { Start-Sleep -Milliseconds 50 }; 42" -PassThru
        $all = $sent | Receive-WiberJob kept -Follow -Timeout 60 -ErrorAction Stop *>&1 | ForEach-Object { Set-Content $seen ''; $_ }
        $all | ForEach-Object { "$($_.GetType().Name) $_" } |
            Should -BeExactly 'InformationRecord WARNING: waiting', 'InformationRecord 42', 'Int32 42'
        (Get-WiberQueueHistory kept | Measure-Object Done -Sum).Sum | Should -Be (Get-WiberJob kept -State Done).Count
    }

    It 'is followed until the timeout' {
        $sent = Send-WiberMessage plain 'Start-Sleep 600' -PassThru
        try { { $sent | Receive-WiberJob plain -Follow -Timeout 1 -ErrorAction Stop } | Should -Throw '*did not end within 1 s*' }
        finally { $null = $sent | Stop-WiberJob plain -PassThru | Wait-WiberJob -Timeout 60 }
    }

    It 'shows the progress of a running job' -Tag Isolated {
        $sent = Send-WiberMessage plain 'Write-Progress Copying a.txt -PercentComplete 40; Start-Sleep 600' -PassThru
        try { Wait-Until { ($sent | Get-WiberJob plain).Progress -eq '40% Copying: a.txt' } -For 'the progress' }
        finally { $null = $sent | Stop-WiberJob plain -PassThru | Wait-WiberJob -Timeout 60 }
    }

    It 'is dead after a permanent failure, in a handler and in a pipeline' -Tag Isolated {
        $sent = 1..3 | Send-WiberMessage denied -PassThru
        Receive-WiberMessage denied -Queue denied -MaxMessages 1 | Deny-WiberMessage -Reason first
        Receive-WiberMessage denied -Queue denied -MaxMessages 1 -ManualCommit | ForEach-Object { $_.FailPermanently('second') }
        $null = Register-WiberHandler denied { $_.FailPermanently('third') }
        $sent | Wait-WiberJob denied -Timeout 60 | ForEach-Object { "$($_.State) $($_.Attempts) $($_.LastError)" } |
            Should -Be 'Dead 1 first', 'Dead 1 second', 'Dead 1 third'
        (Get-WiberHandler denied).Handled | Should -Be 0
    }

    It 'is reported by every form of Wait-WiberJob while the job is retried' {
        $null = Register-WiberHandler typo -Pause 1h { Get-Itme }
        Send-WiberMessage typo x -Id a -Key k
        foreach ($form in @{ All = $true }, @{ Id = 'a' }, @{ Key = 'k' }, @{ Topic = 'typo'; Offset = 0 }) {
            Wait-WiberJob typo @form -Timeout 60 3>&1 | Select-Object -First 1 | Should -BeLike '*Get-Itme*'
        }
    }

    It 'is logged by a foreground worker with the time and the job, after the table of an earlier handler' {
        Send-WiberMessage logged x
        $lines = Invoke-PowerShell "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)'
            Register-WiberHandler earlier { }
            [Console]::WriteLine('registered')
            Register-WiberHandler logged -Wait { 'a', 'b' -join [char] 10; Invoke-Expression 'Set-Variable x -WhatIf' }" 2>&1
        $lines -match '\d\d:\d\d:\d\d.* logged@0 [ab]$' | Should -HaveCount 2
        "$lines" | Should -Match 'earlier +Running.*registered'
    }
}
