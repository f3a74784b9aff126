# Jobs with a parent, jobs that wait for a run, and the guide to nightly jobs.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $ErrorActionPreference = 'Stop'
    $PSDefaultParameterValues = $PSDefaultParameterValues.Clone()
    $PSDefaultParameterValues['*-WiberJob:Timeout'] = 180
}

Describe 'A run' {
    BeforeAll {
        $cluster = Start-ScenarioCluster -Nodes 1
        Push-Location $TestDrive
    }

    BeforeEach {
        $split, $rows, $summary = 1..3 | ForEach-Object { "q$_$((New-Guid).ToString('n').Substring(20))" }
        $split, $rows, $summary | ForEach-Object { $null = New-WiberQueue $_ -Attempts 1 }
    }

    AfterEach { Get-WiberHandler | Unregister-WiberHandler }

    AfterAll {
        Pop-Location
        Stop-ScenarioCluster $cluster
    }

    It 'begins in a script file, whose output only counts the children' {
        Set-Content split.ps1 "1..500 | Start-WiberJob $rows -Parent `$WiberMessage"
        $null = Register-WiberHandler $split -FilePath ./split.ps1
        $null = Register-WiberHandler $rows -Parallel 4 { }
        $job = Start-WiberJob $split

        "$($job | Wait-WiberJob -WholeRun)" | Should -Be '501 done'
        "$($job | Receive-WiberJob 6>&1)" | Should -Be "child jobs: 500 in $rows"
    }

    It 'lists its failures by cause, and a piped cause selects the jobs that were counted' {
        $parent = Start-WiberJob $split -Id night
        $null = 1..5 | Start-WiberJob $rows -Parent $parent -Id { "c$_" }
        $null = Register-WiberHandler $rows { throw ($_.Payload -le 2 ? 'the database is offline' : "customer c$($_.Payload) has no account") }
        $null = Wait-WiberJob $rows -All -WarningAction Ignore
        $causes = Get-WiberJob -Run "$split/night" -ByError
        $null = Start-WiberJob $rows 6 | Wait-WiberJob -WarningAction Ignore
        Get-WiberHandler | Unregister-WiberHandler

        $causes -join '; ' | Should -Be '3 × customer … has no account; 2 × the database is offline'
        ($causes[0] | Get-WiberJob).Id | Should -Be night/c3, night/c4, night/c5
        { $causes[0] | Select-Object * | Get-WiberJob } | Should -Throw '*copy of a cause*'
        $dead = Get-WiberJob $rows -State Dead -ErrorText offline -ByError
        foreach ($replaced in @{ State = 'Retrying' }, @{ ErrorText = 'e' }, @{ Cause = $causes[0].Cause }, @{ Queue = $split }, @{ Search = 'c' }) {
            { $dead | Get-WiberJob @replaced } | Should -Throw "*-$($replaced.Keys) would replace a condition*"
        }
        ($causes[0] | Get-WiberJob -State Dead -Id night/c4).Id | Should -Be night/c4
        $causes[0] | Get-WiberJob -Id "$rows/night/c1" | Should -BeNullOrEmpty
        $causes[0] | Restart-WiberJob -WhatIf
        ($causes[0] | Restart-WiberJob -PassThru).State | Should -Be Waiting, Waiting, Waiting
        @(Get-WiberJob $rows -ErrorText account).Count | Should -Be 1
        (Get-WiberJob -Search 'DATABASE is').Id | Should -Be night/c1, night/c2
        "$($dead | Stop-WiberJob -Confirm:$false 6>&1)" | Should -Be "Cancelled 2 of 2 jobs in queue ${rows}: the database is offline"
    }

    It 'fails its parent if two rows have one ID, after it has started the others' {
        $null = Register-WiberHandler $split {
            'a1', 'a2', 'b1' | Start-WiberJob $using:rows -Parent $_ -Id { $_.Substring(0, 1) }
        }

        (Start-WiberJob $split -Id day | Wait-WiberJob).LastError | Should -BeLike '*"day/a"*another payload*'
        (Get-WiberJob $rows).Preview | Should -Be a1, b1
    }

    It 'is cancelled without starting its summary, <By>' -ForEach @(
        @{ By = 'by its name'; Cancel = { Stop-WiberJob -Run "$split/day" } }
        @{ By = 'in a pipeline'; Cancel = { Get-WiberJob -Run "$split/day" | Sort-Object Queue | Stop-WiberJob } }
    ) {
        $null = Register-WiberHandler $summary { New-Item $using:summary }
        $parent = Start-WiberJob $split -Id day
        $null = 1..3 | Start-WiberJob $rows -Parent $parent
        $waiting = Start-WiberJob $summary -After "$split/day"
        $waiting.StatusMessage | Should -Be "waits for run $split/day"
        $refused = { $waiting | Restart-WiberJob } | Should -Throw '*early*waits for run*' -PassThru
        $refused.ErrorDetails.RecommendedAction | Should -BeLike "*Get-WiberJob -Run *$split/day*"

        & $Cancel

        { Wait-WiberJob -Run "$split/day" } | Should -Throw '*is cancelled: 5 cancelled*' -ErrorId 'RunFailed,*'
        $summary | Should -Not -Exist
    }

    It 'retries its summary <Outcome>' -ForEach @(
        @{ Outcome = 'last in a pipeline'; Count = 2; Dead = 0; Warning = '' }
        @{ Outcome = 'alone with a warning'; Count = 1; Dead = 1; Warning = '*1 other dead job*Restart-WiberJob -Run *' }
    ) {
        $parent = Start-WiberJob $split -Id day
        $null = Start-WiberJob $rows -Parent $parent
        $null = Start-WiberJob $summary -After $parent
        $null = Register-WiberHandler $split { }
        $null = $rows, $summary | ForEach-Object { Register-WiberHandler $_ { throw 'no account' } }
        { Wait-WiberJob -Run "$split/day" 3>$null } | Should -Throw '*2 dead, 1 done*'
        Get-WiberHandler | Unregister-WiberHandler

        $failed = $summary, $rows | ForEach-Object { Get-WiberJob $_ -State Dead }
        $retried = $failed | Select-Object -First $Count | Restart-WiberJob -PassThru -WarningVariable warned 3>$null

        $retried[-1].Queue | Should -Be $summary
        "$warned" | Should -BeLike $Warning
        $null = Register-WiberHandler $summary { Set-Content $using:summary $_.Run.Dead }
        $null = Register-WiberHandler $rows { }
        $null = $retried | Wait-WiberJob
        Get-Content $summary | Should -Be $Dead
    }

    It 'rejects the children of an attempt that has ended' -Tag InProcess {
        $kept = [Collections.Concurrent.ConcurrentQueue[object]]::new()
        $null = Register-WiberHandler $split { ($using:kept).Enqueue($_) }
        $null = Start-WiberJob $split | Wait-WiberJob

        { Start-WiberJob $rows -After $kept.ToArray()[0] } | Should -Throw '*this attempt at it has ended*'
    }

    It 'is selected by its object, and reports a name that does not exist' {
        $null = Register-WiberHandler $split { }
        $run = Start-WiberJob $split -Id day | Wait-WiberJob -WholeRun

        (Get-WiberJob -Run $run).Id | Should -Be day
        { Get-WiberJob -Run 'nightly@typo' -WarningAction Stop 3>$null } | Should -Throw '*does not exist*'
        { Stop-WiberJob -Run 'nightly@typo' } | Should -Throw -ErrorId 'UnknownJob,*'
    }

    It 'rejects a parent that is not a job' {
        { Start-WiberJob $rows -Parent ([pscustomobject] @{ Queue = $split; Id = 'day' }) } | Should -Throw '*a parent must be*'
        { Start-WiberJob $rows -Parent "$split/none" } | Should -Throw -ErrorId 'UnknownJob,*'
        { Start-WiberJob $rows -After "$split/none" -Delay 1h } | Should -Throw '*cannot be combined*'
    }
}

Describe 'The guide to nightly jobs' {
    BeforeAll {
        $cluster = Start-ScenarioCluster
        $workers, $install, $watch, $list, $retry, $retryCause, $null = Get-GuideBlock jobs.md
        $PSDefaultParameterValues['New-WiberQueue:Pause'] = '100ms'

        # A paused schedule cannot add a run if the test happens to run at two o'clock.
        $PSDefaultParameterValues['New-WiberSchedule:Paused'] = $true
        Push-Location (New-Item "$TestDrive/nightly" -ItemType Directory)
        Copy-Item "$PSScriptRoot/../../samples/Import-CheckedCsv.ps1" .
    }

    AfterAll {
        $script:worker | Stop-Process -Force -ErrorAction Ignore
        Get-WiberHandler | Unregister-WiberHandler
        Pop-Location
        Stop-ScenarioCluster $cluster
    }

    It 'reports three bad rows of 2,000 once, although the leader and a worker are killed' -Tag InProcess {
        function Get-Alert { @(Get-Content alerts -ErrorAction Ignore) -match 'import' }

        Set-Content workers.ps1 $workers
        Set-Content customers.csv (@('Customer,Amount') + (1..2000).ForEach({ "c$_,$_" }))
        Set-Content Send-Summary.ps1 'Add-Content summaries $args'
        Set-Content Send-Alert.ps1 'Add-Content alerts $args'
        Set-Content Import-Row.ps1 @'
param([psobject] $Row)
if ($Row.Amount -in 1500, 1700, 1900 -and -not (Test-Path fixed)) { throw 'no account' }
while ($Row.Amount -eq 1000 -and -not (Test-Path killed)) { Set-Content halfway ''; Start-Sleep -Milliseconds 100 }
'@

        # The guest suite installs the service. The first worker has no watcher, because its successor would repeat alerts.
        Invoke-Expression ($install -replace 'Install-WiberWorker .*') | Out-Null
        Set-Content first.ps1 "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)'",
            ($workers -replace '.* -Problem .*'), 'Start-Sleep 600'
        $program = (Get-Process -Id $PID).Path
        $arguments = @(if ((Split-Path $program -LeafBase) -eq 'dotnet') { Join-Path $PSHOME 'pwsh.dll' })
        $script:worker = Start-Process $program ($arguments + '-NoProfile', 'first.ps1') -NoNewWindow -PassThru -RedirectStandardOutput first.log
        Start-WiberSchedule nightly
        Wait-Until { Test-Path halfway } -For 'row 1000' -Seconds 180

        $leader = Get-WiberNode | Where-Object Role -EQ Leader
        $leader | Stop-WiberNode -Force
        $script:worker | Stop-Process -Force -PassThru | Wait-Process
        Set-Content killed ''
        $leader | Start-WiberNode -Timeout 60
        $null = ./workers.ps1

        { Wait-WiberJob -Run nightly 3>$null } | Should -Throw '*is dead: 3 dead, 1999 done*'
        Get-Content summaries | Should -Be 'Nightly import: 3 dead, 1998 done'
        Wait-Until { Get-Alert } -For 'the alert'
        Get-Alert | Should -Match 'no account'
        $shown = Invoke-Expression $list | Out-String -Width 200
        $shown | Should -Not -Match '\b(group|member|lag|partition|offset)'

        # The page shows a run that the schedule has started, on a server in UTC.
        $shown = $shown -replace 'nightly@\w+', 'nightly@2027-01-03T02:00:00Z' -replace 'TimeZone: .*', 'TimeZone: UTC'
        $shown = $shown -replace 'first\.ps1: line 7', 'workers.ps1: line 6'    # The rows can die before the first worker is killed.
        Assert-Output (Get-GuideBlock jobs.md text) ($shown -replace ', .*[\\/]nightly[\\/]', ', /srv/nightly/')

        Set-Content fixed ''
        "$(Invoke-Expression $retry)" | Should -Be '2002 done (3 died)'
        Wait-Until { (Get-Alert).Count -gt 1 } -For 'the end of the alert' -Seconds 120
        (Get-Alert).Count | Should -Be 2
        (Get-Alert)[1] | Should -Match 'ended'

        Set-Content customers.csv 'Customer,Amount', 'a,1'
        "$(Invoke-Expression $watch)" | Should -Be '3 done'
        Get-Content summaries | Should -Be 'Nightly import: 3 dead, 1998 done', 'Nightly import: 2 done'
    }

    It 'sends the summary of a night with <Case>' -Tag InProcess -ForEach @(
        @{ Case = 'no rows'; Rows = @(); Summary = '1 dead' }
        @{ Case = 'a split that dies halfway'; Rows = 'a,1', 'b,2', 'b,3'; Summary = '1 dead, 2 done' }
    ) {
        Get-WiberHandler | Unregister-WiberHandler
        Remove-Item summaries -ErrorAction Ignore
        Set-Content customers.csv (@('Customer,Amount') + $Rows)
        Set-Content Send-Summary.ps1 'Add-Content summaries $args'
        Set-Content Import-Row.ps1 'param([psobject] $Row)'
        Set-Content workers.ps1 ($workers -replace '.* -Problem .*')
        Invoke-Expression ($install -replace 'Install-WiberWorker .*') 3>$null | Out-Null
        Set-WiberQueue split -Attempts 2
        $null = ./workers.ps1 3>$null

        { Invoke-Expression $watch 3>$null } | Should -Throw '*is dead*'
        Get-Content summaries | Should -BeLike "Nightly import: $Summary*"
    }

    It 'retries one cause, and cancels the rest' -Tag InProcess {
        Get-WiberHandler | Unregister-WiberHandler
        Remove-Item fixed -ErrorAction Ignore
        Set-Content customers.csv 'Customer,Amount', 'a,1', 'b,2', 'c,3'
        Set-Content Send-Summary.ps1 'Add-Content summaries $args'
        Set-Content Import-Row.ps1 @'
param([psobject] $Row)
if ($Row.Amount -eq 3) { throw 'closed' }
if (-not (Test-Path fixed)) { throw 'no account' }
'@
        Set-Content workers.ps1 ($workers -replace '.* -Problem .*')
        Invoke-Expression ($install -replace 'Install-WiberWorker .*') 3>$null | Out-Null
        $null = ./workers.ps1 3>$null
        { Invoke-Expression $watch 3>$null } | Should -Throw '*3 dead*'
        Set-Content fixed ''

        $ConfirmPreference = 'None'
        $causes = (Invoke-Expression $retryCause 3>$null).Where({ $_ -is [Wiber.PowerShell.Jobs.WiberJobCause] })

        $causes.Jobs | Should -Be 2, 1
        { Wait-WiberJob -Run nightly 3>$null } | Should -Throw '*is cancelled: 1 cancelled, 4 done*'
    }
}
