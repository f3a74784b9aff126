# Runs the commands of docs/tutorial.md in one session and compares their output with the page.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $page = Get-Content (Join-Path $PSScriptRoot '..' '..' 'docs' 'tutorial.md') -Raw
    $blockPattern = '(?ms)^```powershell\r?\n(?<code>.*?)^```(\r?\n```text\r?\n(?<output>.*?)^```)?'

    # Removes what differs between runs: spacing, times, script locations, and everything about a node but its state and role.
    function ConvertTo-StableText {
        param([string] $Text)
        $lines = $Text -split '\r?\n' -match '\w' -replace '\s+', ' ' -replace '\d\d:\d\d(:\d\d\.\d+)?', 'TIME' | ForEach-Object Trim
        $lines = @($lines) -replace '^(at <ScriptBlock>), .*', '$1'
        $nodes = @($lines) -match '^n\d ' -replace '^n\d (\w+ \S+).*', '$1' | Sort-Object
        @(@($lines) -notmatch '^n\d ') + $nodes -join "`n"
    }
}

Describe 'The tutorial' {
    It 'has its commands in blocks, where they are tested' {
        # Even a bare name can be an instruction. The first two precede the session, and the last describes a block.
        (Get-InlineCode tutorial.md) -match '\s|\w-\w|^(wiber|pwsh)$|\.ps1' |
            Should -Be 'dotnet tool install --global PowerShell', 'pwsh', 'Send-WiberMessage'
        $page -replace $blockPattern -split '\n' -match '```|^ {4}' | Should -BeNullOrEmpty -Because 'only PowerShell blocks are run'
    }

    It 'prints what the page shows' {
        # The permanent cluster takes the default ports, for which other tests would compete.
        $isIsolated = Test-NetworkNamespace
        if (-not $isIsolated) {
            $page = $page -replace '(?s)## Keep a cluster.*'
        }

        $blocks = [regex]::Matches($page, $blockPattern)

        # The module under test is already built, and the monitor needs a terminal.
        $steps = $blocks | Where-Object { $_.Groups['code'].Value.Trim() -notmatch '^(\./build\.ps1 .*|Show-WiberMonitor)$' }
        $steps | Should -HaveCount ($blocks.Count - 2)

        $separator = 'end-of-step'
        $file = Join-Path $TestDrive 'Tutorial.ps1'
        $steps | ForEach-Object { ". {`n$($_.Groups['code'].Value)} | Out-String -Width 80; '$separator'" } | Set-Content $file
        $output = Invoke-PowerShell -NewNetwork:$isIsolated @"
            (Get-PSProvider FileSystem).Home = '$TestDrive'
            `$env:PSModulePath = '$(Get-ModuleSearchPath)'
            `$PSStyle.OutputRendering = 'PlainText'
            `$ProgressPreference = 'SilentlyContinue'
            `$ErrorActionPreference = 'Stop'
            try { & '$file' 6>`$null } catch { `$_ | Out-String }
            Get-Item '$TestDrive/*/cluster.toml' | ForEach-Object { Stop-WiberCluster -Config `$_.FullName -Force }
"@

        $results = $output -join "`n" -split $separator
        for ($i = 0; $i -lt $steps.Count; $i++) {
            $expected = ConvertTo-StableText $steps[$i].Groups['output'].Value
            ConvertTo-StableText $results[$i] | Should -BeExactly $expected -Because $steps[$i].Groups['code'].Value
        }

        $results | Should -HaveCount ($steps.Count + 1) -Because 'every step ran'
    }
}
