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
