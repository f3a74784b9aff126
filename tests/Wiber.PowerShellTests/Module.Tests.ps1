# The module itself: it is there at once, shows what it should, and leaves nothing behind.

# A process that has ended stays in the list of processes until the system has collected it, and has no path there.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $path = Get-ModulePath
}

Describe 'The module' {
    It 'has a manifest that is valid and exports exactly its cmdlets' {
        $manifest = Test-ModuleManifest $path
        $manifest.CompatiblePSEditions | Should -Be 'Core'
        Import-Module $path
        $exported = (Get-Command -Module Wiber -CommandType Cmdlet).Name | Sort-Object
        $exported | Should -Be ($manifest.ExportedCmdlets.Keys | Sort-Object)
        (Get-Command -Module Wiber | Where-Object CommandType -NE Cmdlet).Name |
            Should -Be (@(
                    'Disable-WiberSchedule', 'Enable-WiberSchedule', 'Remove-WiberJob'
                    $exported -like '*ConsumerGroup' -replace 'ConsumerGroup', 'Queue') | Sort-Object)
        (Get-Command *Queue* -Module Wiber -CommandType Alias).Where({ $_.ResolvedCommand.ResolveParameter('Queue') }) | Should -HaveCount 7
        Remove-Module Wiber
    }

    It 'has -Timeout on every cmdlet that connects to a cluster' {
        Import-Module $path
        (Get-Command -Module Wiber -CommandType Cmdlet).Where({ $_.Parameters.Token -and -not $_.Parameters.Timeout }) | Should -BeNullOrEmpty
        $silent = [Net.Sockets.TcpListener]::new([ipaddress]::Loopback, 0)
        $silent.Start()

        # The default is 10 seconds.
        $problem = try { Send-WiberMessage jobs x -Config "http://$($silent.LocalEndpoint)" -Timeout 300ms -ErrorAction Stop } catch { "$_" }
        $silent.Stop()
        $problem | Should -Match 'gave up after \d(\.\d)? s'
        Remove-Module Wiber
    }

    It 'is imported fast' {
        # Processor time, for others may use the machine too.
        $script = @"
            `$process = [Diagnostics.Process]::GetCurrentProcess()
            `$before = `$process.TotalProcessorTime
            Import-Module '$path'
            `$process.Refresh()
            [int] (`$process.TotalProcessorTime - `$before).TotalMilliseconds
"@
        $limitMs = Get-TimeLimit 500
        $times = foreach ($attempt in 1..5) {
            ($time = [int] (Invoke-PowerShell $script))
            if ($time -lt $limitMs) { break }
        }
        Write-Host "    imported with $($times -join ', ') ms of processor time"

        # 150 ms are promised where nothing else runs. Processors that others use as well take twice as long for the same.
        ($times | Measure-Object -Minimum).Minimum | Should -BeLessThan $limitMs
    }

    It 'has short names that go by the verb, and takes none of PowerShell itself' {
        $shown = Invoke-PowerShell "`$own = (Get-Alias).Name; Import-Module '$path'; Get-Alias -Exclude *-* | Where-Object Source -EQ Wiber | ForEach-Object { `$_.Name, (Get-Command `$_.Name).ResolvedCommand.Name, (`$_.Name -in `$own) -join ' ' }"
        $shown | Should -HaveCount 12
        foreach ($line in $shown) {
            $alias, $cmdlet, $isTaken = $line -split ' '
            $verb, $noun = $cmdlet -split '-Wiber'
            $alias | Should -BeExactly "$((Get-Verb $verb).AliasPrefix)w$($noun.Substring(0, 1).ToLowerInvariant())"
            $isTaken | Should -Be 'False'
        }
    }

    It 'leaves no thread, no handle and no process behind when it is removed' {
        $script = @"
            function Count-Sockets { (Get-ChildItem /proc/self/fd -ErrorAction Ignore | Where-Object LinkTarget -like 'socket:*').Count }
            `$before = Count-Sockets
            Import-Module '$path'
            `$ProgressPreference = 'SilentlyContinue'
            `$cluster = Start-WiberCluster -Ephemeral -Timeout 60 -PassThru
            1..100 | Send-WiberMessage t
            Receive-WiberMessage t -Group g | Out-Null
            Remove-Module Wiber
            [gc]::Collect()
            [gc]::WaitForPendingFinalizers()
            `$alive = `$cluster.Nodes.ProcessId | Where-Object { (Get-Process -Id `$_ -ErrorAction Ignore).Path }
            `$named = Get-ChildItem /proc/self/task -ErrorAction Ignore | ForEach-Object { Get-Content "`$(`$_.FullName)/comm" -ErrorAction Ignore } | Where-Object { `$_ -like '*iber*' }
            "sockets `$((Count-Sockets) - `$before) nodes `$(@(`$alive).Count) threads `$(@(`$named).Count) files `$([int] (Test-Path (Split-Path `$cluster.Config)))"
"@
        Invoke-PowerShell $script | Select-Object -Last 1 | Should -Be 'sockets 0 nodes 0 threads 0 files 0'
    }

    It 'ends all ephemeral clusters when it is removed, also one whose file was damaged' {
        $script = @"
            Import-Module '$path'
            `$ProgressPreference = 'SilentlyContinue'
            `$clusters = 1..2 | ForEach-Object { Start-WiberCluster -Ephemeral -Nodes 1 -Timeout 60 -PassThru }
            Set-Content `$clusters[0].Config 'no settings'
            Remove-Module Wiber
            `$alive = `$clusters.Nodes.ProcessId | Where-Object { (Get-Process -Id `$_ -ErrorAction Ignore).Path }
            "nodes `$(@(`$alive).Count) files `$(@(`$clusters.Config | Where-Object { Test-Path `$_ }).Count)"
"@
        Invoke-PowerShell $script | Select-Object -Last 1 | Should -Be 'nodes 0 files 0'
    }

    It 'ends an ephemeral cluster with its session, which <Name>' -ForEach @(
        @{ Name = 'ends'; End = '' }
        @{ Name = 'loses its terminal'; End = '/bin/kill -HUP $PID; Start-Sleep 60' }
        @{ Name = 'is told to end'; End = '/bin/kill -TERM $PID; Start-Sleep 60' }
    ) {
        if ($IsWindows -and $End) {
            Set-ItResult -Skipped -Because 'Windows has no SIGHUP or SIGTERM'
        }

        $cluster = Invoke-PowerShell "`$ProgressPreference = 'SilentlyContinue'; Import-Module '$path'; `$c = Start-WiberCluster -Ephemeral -Nodes 1 -Timeout 60 -PassThru; `"`$(`$c.Config)|`$(`$c.Nodes.ProcessId)`"; $End"
        $config, $processId = $cluster -split '\|'
        $processId | Should -Match '^\d+$'
        try {
            (Get-Process -Id $processId -ErrorAction Ignore).Path | Should -BeNullOrEmpty
            Test-Path $config | Should -BeFalse
        }
        finally {
            Stop-Process -Id $processId -ErrorAction Ignore
        }
    }
}

Describe 'What is shown' {
    BeforeAll {
        $cluster = Start-ScenarioCluster -Nodes 1
    }

    AfterAll {
        Stop-ScenarioCluster $cluster
    }

    It 'of a leader is green, and plain where colours are not wanted' {
        $PSStyle.OutputRendering = 'Ansi'
        Get-WiberNode | Out-String | Should -Match ([regex]::Escape($PSStyle.Foreground.Green) + 'Leader')
        $PSStyle.OutputRendering = 'PlainText'
        Get-WiberNode | Out-String | Should -Not -Match "$([char]27)"
        $PSStyle.OutputRendering = 'Host'
    }

    It 'of nodes has a list and a wide view' {
        Get-WiberNode | Format-List | Out-String | Should -Match 'LastLogIndex\s*:'
        Get-WiberNode | Format-Wide | Out-String | Should -Match 'n1'
    }
}
