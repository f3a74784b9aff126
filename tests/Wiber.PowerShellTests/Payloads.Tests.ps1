# A payload that chooses Suspend at a confirmation is not executed. The wrappers need Unix; Wiber.WindowsTests has the batch file.

Describe 'wiber run' -Skip:$IsWindows {
    BeforeAll {
        Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
        $cluster = Start-ScenarioCluster -Nodes 1
        $start = (Get-InternalType Admin.Processes.ConsoleExecutable)::CreateStart()
        $program, $prefix = $env:WIBER_CONSOLE ? ($env:WIBER_CONSOLE, @()) : ($start.FileName, @($start.ArgumentList))
        $self = (Get-Process -Id $PID).Path
        $shell = (Split-Path $self -Leaf) -eq 'dotnet' ? "'$self' '$PSHOME/pwsh.dll'" : "'$self'"
        Push-Location $TestDrive
        $null = New-Item full/file -Force
        Set-Content pwsh '#!/bin/sh', "exec $shell -NoProfile `"`$@`""
        Set-Content job.ps1 '#!/usr/bin/env ./pwsh', '$ErrorActionPreference = "Stop"', 'Remove-Item full'
        Set-Content first '#!/bin/sh', './second'
        Set-Content second '#!/bin/sh', './job.ps1'
        chmod +x pwsh job.ps1 first second

        function Invoke-Job {
            param([string] $Payload, [string[]] $Command)
            $name = "p$(New-Guid)"
            New-PlainQueue $name
            $sent = Send-WiberMessage $name $Payload -PassThru
            $null = & $program @prefix queue run $name --stdin --max 1 --attempts 1 --request-timeout 60 --config $cluster.Config '--' @Command 2>&1
            $sent | Wait-WiberJob $name -Timeout 60
        }
    }

    AfterAll {
        Pop-Location
        Stop-ScenarioCluster $cluster
    }

    It 'does not execute a payload in PowerShell that <Starter> starts' -ForEach @(
        @{ Starter = 'the worker'; Command = './pwsh', 'job.ps1'; Reason = 'exit code 1' }
        @{ Starter = 'another PowerShell'; Command = './pwsh', '-Command', './pwsh job.ps1'; Reason = '--payload-file' }
        @{ Starter = 'a shebang line'; Command = './job.ps1'; Reason = 'start PowerShell with -NonInteractive' }
        @{ Starter = 'a second script'; Command = './first'; Reason = 'start PowerShell with -NonInteractive' }
        @{ Starter = 'a wrapper'; Command = 'sh', '-c', 'read first; ./pwsh job.ps1; true'; Reason = 'start PowerShell with -NonInteractive' }
    ) {
        $job = Invoke-Job "S`nS`nSet-Content '$Starter' ''`n" $Command

        $Starter | Should -Not -Exist
        $job.LastError | Should -Match $Reason
    }

    It 'passes all of such a payload to <Reader>' -ForEach @(
        @{ Reader = 'another program'; Script = 'test -x pwsh && cat' }
        @{ Reader = 'a PowerShell that cannot prompt'; Script = './pwsh -NonInteractive -Command "[Console]::Write([Console]::In.ReadToEnd())"' }
    ) {
        $payload = "S`n$('x' * 100000)`n" * 2

        (Invoke-Job $payload 'sh', '-c', "$Script > copy").State | Should -Be Done
        (Get-Content copy -Raw) -ceq $payload | Should -BeTrue
    }

    It 'passes all of such a payload to a PowerShell that the worker starts' {
        (Invoke-Job "S`nM`nL`n" './pwsh', '-Command', '$input | Set-Content sizes').State | Should -Be Done
        Get-Content sizes | Should -Be 'S', 'M', 'L'
    }

    It 'does not require a program to read such a payload' {
        (Invoke-Job "S`n$('x' * 100000)" 'test', '-x', 'pwsh').State | Should -Be Done
    }

    It 'does not let a payload confirm a prompt' {
        (Invoke-Job "Y`n" './pwsh', 'job.ps1').LastError | Should -Match 'exit code 1'
        'full/file' | Should -Exist
    }

    It 'passes a payload with many such lines to a program that is not PowerShell' {
        (Invoke-Job ("S`n" * 300) 'sh', '-c', 'wc -l > count').State | Should -Be Done
        [int] (Get-Content count) | Should -Be 300
    }
}
