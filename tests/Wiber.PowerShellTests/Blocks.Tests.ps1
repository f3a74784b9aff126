# Runs each block of Blocks.txt in a new pwsh and as a handler, and compares the outcomes and the output.
# Starting pwsh costs far more than the handler, so Blocks.json caches its results for one version. See CONTRIBUTING.md.

BeforeDiscovery {
    $index = 0
    $rows = foreach ($line in (Get-Content (Join-Path $PSScriptRoot 'Blocks.txt')) -match '^[^#]') {
        $code, $result, $rule = $line -split ' ==> '
        @{ Code = $code; Result = $result; Rule = $rule; UsesCache = $index++ % 8 -and $code -notmatch 'Culture| -f ' }
    }
}

# Some rows start sh, and Blocks.json holds the results of pwsh on Unix.
Describe 'A handler, three times in a row and three times in parallel' -Skip:$IsWindows {
    BeforeAll {
        Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
        $cluster = Start-ScenarioCluster -Nodes 1
        $reference = Get-Content (Join-Path $PSScriptRoot '..' '..' 'docs' 'reference' 'powershell.md')
        $cacheFile = Join-Path $PSScriptRoot 'Blocks.json'
        $version = "$($PSVersionTable.PSVersion.Major).$($PSVersionTable.PSVersion.Minor)"
        $isRecording = -not (Test-Path $cacheFile)
        $cache = ($isRecording ? $null : (Get-Content $cacheFile -Raw | ConvertFrom-Json -AsHashtable)[$version]) ?? [ordered] @{}
        Push-Location $TestDrive
        Set-Content ok.ps1 'exit 0'
        Set-Content fail.ps1 'exit 1'
        Set-Content advanced.ps1 '[CmdletBinding()] param() exit 1'
        Set-Content looping.ps1 'function Stop-Job { exit 1 }; 1 | ForEach-Object { Stop-Job }'
        Set-Content checking.ps1 './fail.ps1; if (-not $?) { "handled" }'
        Set-Content cleaning.ps1 'try { exit 1 } finally { ./ok.ps1; $null = $LASTEXITCODE }'
        Set-Content library.ps1 'function Get-Price { 5 }'
        Set-Content Staff.psm1 'function Get-Staff { "ana" }; function Add-Staff { ./fail.ps1 }; function Remove-Staff { Write-Error no }'

        function Invoke-Fresh {
            param([string] $Code)
            $lines = Invoke-PowerShell -NonInteractive (
                '$ErrorActionPreference = "Stop"; $PSNativeCommandUseErrorActionPreference = $true; $WarningPreference = "Ignore"; ' +
                '$ProgressPreference = "Ignore"; $_ = @{ Payload = "x" }; ' +
                "& { $Code } `$_ *>&1 | " + '& { process { if ($null -ne $_) { [Console]::WriteLine("$_") } } }; exit 0') 2>$null
            "$($LASTEXITCODE ? 'Failed' : 'Done') $lines".Trim()
        }
    }

    AfterAll {
        Pop-Location
        Stop-ScenarioCluster $cluster
        if ($isRecording) {
            @{ $version = $cache } | ConvertTo-Json | Set-Content $cacheFile
        }
    }

    It 'runs <Code>' -ForEach $rows {
        $expected = $UsesCache -and $cache[$Code] ? $cache[$Code] : ($cache[$Code] = Invoke-Fresh $Code)
        if ($Rule) {
            $expected | Should -Not -Be $Result
            $reference -match "^\|[^|]*$([regex]::Escape($Rule))" | Should -HaveCount 1
            $expected = $Result
        }

        # Jobs with the same key run one at a time, and reuse the runspace that finished last.
        $name = "b$(New-Guid)"
        $sent = 'x', 'x', 'x' | Send-WiberMessage $name -Key same -PassThru
        New-PlainQueue $name
        $null = Register-WiberHandler $name ([scriptblock]::Create($Code)) -Attempts 1 -Parallel 2
        $jobs = @(
            $sent | Wait-WiberJob $name -Timeout 60
            'x', 'x', 'x' | Send-WiberMessage $name -PassThru | Wait-WiberJob $name -Timeout 60
        )
        $output = (Get-WiberHandler $name).Output
        Unregister-WiberHandler $name

        $actual = foreach ($job in $jobs) {
            "$($job.State -replace 'Dead', 'Failed') $($output.Where({ $_.Offset -eq $job.Offset }))".Trim()
        }
        $actual | Should -Be (@($expected) * 6) -Because $jobs[0].LastError
    }
}
