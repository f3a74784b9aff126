# Runs the commands of the guides. Invoke-Guide.ps1 has their fixtures, and lists the commands that cannot run here.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
}

Describe 'The commands of the guides' -Tag NotOnWine {
    It 'run and print what the page shows, or are listed with a reason' {
        if (-not (Test-NetworkNamespace)) {
            Set-ItResult -Skipped -Because 'the default ports need a network namespace'
        }

        $output = Invoke-PowerShell -NewNetwork -NonInteractive "& '$PSScriptRoot/Invoke-Guide.ps1' '$TestDrive' '$env:WIBER_GUIDES'" 2>&1
        $LASTEXITCODE | Should -Be 0 -Because "$($output | Select-Object -Last 10)"
        @($output) -cmatch '^FAILED ' -join "`n" | Should -BeNullOrEmpty
        @($output) -cmatch '^ran ' | Should -Not -BeNullOrEmpty
    }
}

Describe 'The comparison of output' {
    It 'accepts <Printed> for <Shown>' -ForEach @(
        @{ Shown = 'Tue 01-04 17:37 vm/21785 ran for 9ms'; Printed = 'Sun 12-31 09:00 web-1.lan/7 ran for 1m 2s' }
        @{ Shown = 'freed 216 B'; Printed = 'freed 4.3 KiB' }
        @{ Shown = 'n1 leader|n2 follower|done'; Printed = 'n1 follower|n2 leader|done' }
        @{ Shown = 'ok Disk n1 3.6 ms (maximum)'; Printed = 'warn Disk n1 130.0 ms (maximum); slow' }
    ) {
        Assert-Output $Shown.Replace('|', "`n") $Printed.Split('|')
    }

    It 'rejects <Printed> for <Shown>' -ForEach @(
        @{ Shown = 'one|one'; Printed = 'one' }
        @{ Shown = 'one|two'; Printed = 'two|one' }
        @{ Shown = 'intro.mp4'; Printed = 'outro.mp4' }
        @{ Shown = 'SHA256'; Printed = 'SHA512' }
        @{ Shown = 'exit code 1:'; Printed = 'exit code 2:' }
        @{ Shown = 'n1 leader|n2 follower'; Printed = 'n1 follower|n2 follower' }
    ) {
        { Assert-Output $Shown.Replace('|', "`n") $Printed.Split('|') } | Should -Throw 'the page shows*'
    }
}
