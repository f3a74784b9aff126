# What docs/guides/testing.md tells people to do in tests of their own.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
}

Describe 'The recipe of the manual' {
    It 'finds the bug as shown, and passes with its fix' {
        $page = Get-Content (Join-Path $PSScriptRoot '..' '..' 'docs' 'guides' 'testing.md') -Raw
        $file = Join-Path $TestDrive 'Orders.Tests.ps1'
        $recipe = [regex]::Match($page, '(?s)```powershell\r?\n(BeforeAll.*?)```').Groups[1].Value

        # On a busy machine, a short timeout would repeat other orders too.
        $recipe = $recipe.Replace('-Timeout 2s', '-Timeout 10s')
        $fixed = $recipe.Substring($recipe.IndexOf('Describe')).Replace('orders $order', 'orders $order -Id $order')
        $examples = [regex]::Matches($page, '(?s)```powershell\r?\n(Describe.*?)```').ForEach({ $_.Groups[1].Value })
        Set-Content $file @($recipe; $fixed; $examples)

        # Where Install-PSResource puts modules, they are found by name.
        $pester = (Get-Module Pester).Path
        $said = Invoke-PowerShell @"
            `$env:PSModulePath = '$(Get-ModuleSearchPath)'
            `$ProgressPreference = 'SilentlyContinue'
            Import-Module '$pester'
            Set-Location '$TestDrive'
            `$result = Invoke-Pester '$file' -PassThru -Output Detailed
            "passed `$(`$result.PassedCount) failed `$(`$result.FailedCount): `$(`$result.Failed.ErrorRecord)" -replace '\s+', ' '
"@
        $said[-1] | Should -Match '^passed 4 failed 1: orders: ' -Because ($said -join "`n")

        $shown = [regex]::Match($page, '(?s)```text(.*?)Timeline').Groups[1].Value -replace '[\d.]+ s ' -replace '\s+', ' '
        $shown | Should -Not -BeNullOrEmpty
        $said[-1] -replace '[\d.]+ s ' | Should -Match ([regex]::Escape($shown))
    }
}

Describe 'An ephemeral cluster' {
    It 'ends also when the process of its session is killed' -Tag NotOnWine {
        $said = Invoke-PowerShell @"
            `$ProgressPreference = 'SilentlyContinue'
            Import-Module '$(Get-ModulePath)'
            `$cluster = Start-WiberCluster -Ephemeral -Nodes 2 -Timeout 60 -PassThru

            # A node that is halted cannot end by itself.
            Suspend-WiberNode n2
            "`$(`$cluster.Config)|`$(`$cluster.Nodes.ProcessId)"
            Stop-Process -Id `$PID -Force
"@
        $config, $ids = ($said | Select-String 'cluster\.toml\|').Line -split '\|'
        $ids = -split $ids
        $ids | Should -HaveCount 2
        Wait-Until { -not (Test-Path (Split-Path $config)) } 'the files to go'
        Wait-Until { -not ($ids | Where-Object { (Get-Process -Id $_ -ErrorAction Ignore).Path }) } 'the nodes to end'
    }
}
