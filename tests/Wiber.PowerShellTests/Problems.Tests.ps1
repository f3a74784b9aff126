# Every kind of problem appears in doctor, Test-WiberCluster, the monitor and the dashboard.

Describe 'The list of problems' -Skip:($IsWindows -or -not (Get-Command tmux -ErrorAction Ignore)) {
    BeforeAll {
        Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
        $cluster = Start-ScenarioCluster
        $start = (Get-InternalType Admin.Processes.ConsoleExecutable)::CreateStart()
        $program, $prefix = $env:WIBER_CONSOLE ? ($env:WIBER_CONSOLE, @()) : ($start.FileName, @($start.ArgumentList))
        $socket = Join-Path ([IO.Path]::GetTempPath()) "wiber-tmux-$(New-Guid)"
        $ports = (Get-InternalType Admin.Processes.FreePorts)::PickNodes(1)[0]

        # With addresses instead of a file, doctor does not check the machine.
        $addresses = $cluster.Nodes.Uri -join ','

        function Start-Terminal {
            param([string] $Name, [string[]] $Arguments)
            tmux -S $socket -f /dev/null new-session -d -s $Name -x 300 -y 40 env "WIBER_CONFIG=$($cluster.Config)" $program @prefix @Arguments
        }

        function Add-DeadJob {
            New-PlainQueue export exports
            Send-WiberMessage exports start
            & $program @prefix queue run export --attempts 1 --max 1 --config $cluster.Config '--' false 2>$null
        }

        function Get-Problem {
            param([string] $FrontEnd)
            $line = { "$($_.Check) $($_.Target): $($_.Message)" }
            switch ($FrontEnd) {
                module { Test-WiberCluster | Where-Object Severity -NE Ok | ForEach-Object $line }
                doctor { (& $program @prefix doctor --json --config $addresses | ConvertFrom-Json).findings | Where-Object result -NE ok | ForEach-Object $line }
                dashboard { (Invoke-RestMethod "http://127.0.0.1:$($ports.Port)/cluster/problems" -NoProxy).problems | ForEach-Object $line }
                monitor { @(tmux -S $socket capture-pane -p -t monitor) -match '^(warn|fail|checking) ' -replace '^\w+ | +$' }
            }
        }

        # A busy machine can add a real problem, such as a slow disk, so only an idle one must have a completely empty list.
        function Wait-Problem {
            param([string[]] $Expected)
            foreach ($frontEnd in 'module', 'doctor', 'dashboard', 'monitor') {
                try {
                    Wait-Until -For "the list of the $frontEnd" {
                        Start-Sleep -Milliseconds 200
                        $shown = @(Get-Problem $frontEnd | Where-Object { $env:WIBER_TIME_LIMITS -or $_ -notmatch '^(Disk|Lag) ' }) -replace '(?<=latest error).*' -replace '(?<=@)\d+'
                        $Expected ? -not $Expected.Where({ $_ -notin $shown }) : -not $shown
                    }
                }
                catch {
                    throw "$_; it has: $((Get-Problem $frontEnd) -join '; ')"
                }
            }
        }
    }

    AfterAll {
        tmux -S $socket kill-server
        Remove-Item $socket -ErrorAction Ignore
        Stop-ScenarioCluster $cluster
    }

    It 'is empty under load, has each injected problem in every front end, and is empty after the remedies' {
        $broken = Join-Path $TestDrive broken
        $handler = '--pause', '200ms', '--longest-pause', '2s', '--', 'test', '!', '-e', $broken
        'videos', 'orders', 'letters', 'reports' | ForEach-Object { Send-WiberMessage $_ first }
        $null = New-WiberSchedule nightly '0 2 * * *' reports start
        Start-Terminal monitor monitor
        Start-Terminal gateway gateway, --port, $ports.Port
        New-PlainQueue render videos
        Start-Terminal render ('queue', 'run', 'render' + $handler)
        Start-Terminal billing ('run', 'orders', '--group', 'billing' + $handler)
        Wait-Until { (tmux -S $socket capture-pane -p -t monitor) -match '3/3 up' } 'the monitor'
        tmux -S $socket send-keys -t monitor '!'
        Wait-Until { (tmux -S $socket capture-pane -p -t gateway) -match 'http://' } 'the gateway'
        Wait-Until { @(Get-WiberConsumerGroup | Where-Object MemberCount).Count -eq 2 } 'the consumers'
        New-PlainQueue mail letters
        & $program @prefix queue run mail --max 1 --config $cluster.Config '--' true

        # A worker that never sends a heartbeat has crashed.
        $join = '{"topics":["letters"],"queue":true,"sessionTimeoutMs":1000}'
        $null = Invoke-RestMethod ([uri]::new((Get-WiberNode | Where-Object Role -EQ Leader).Uri, '/v1/groups/mail/members/lost')) -Method Put -Body $join -NoProxy

        $load = Start-Pipeline $cluster.Config 'while ($true) { 1..500 | Send-WiberMessage load; Send-WiberMessage videos x; Send-WiberMessage orders x; Start-Sleep -Milliseconds 100 }'
        try {
            Wait-Until { (Get-WiberTopic orders).MessageCount -gt 5 } 'the load'
            Wait-Problem @()
        }
        finally {
            $null = Stop-Pipeline $load
        }

        Wait-Until { (Get-WiberConsumerGroup render).Lag -eq 0 } 'the jobs of the load'
        Add-DeadJob
        $sick = (Get-WiberNode | Where-Object Role -EQ Follower)[0].Id
        $backups = Join-Path $TestDrive backups
        & $program @prefix backup $backups --keep 1 --scheduled --config $cluster.Config 2>$null
        $clock = [Diagnostics.Stopwatch]::StartNew()
        $null = New-Item $broken
        'letters', 'videos', 'orders' | ForEach-Object { Send-WiberMessage $_ next }
        Remove-WiberTopic reports -Confirm:$false
        $null = Limit-WiberNode $sick -DiskDelay 1h -Confirm:$false
        Send-WiberMessage load 'a write for the stalled disk'
        $expected = @(
            "Node ${sick}: the node is unhealthy: disk stalled"
            "Margin $($cluster.Name): one more node failure would stop the cluster"
            'Schedule nightly: the schedule is blocked: its topic was deleted'
            'Queue render: 1 job keeps failing: videos@; latest error'
            'Dead jobs export: 1 job is dead: exports@; latest error'
            'Queue mail: jobs are waiting, but the queue has no worker'
            'Group billing: a message keeps failing and blocks its partition'
            "Backup $($cluster.Name): the last scheduled backup failed"
        )
        Wait-Problem $expected
        Write-Host "    all front ends had all problems after $($clock.ElapsedMilliseconds) ms"
        if ($env:WIBER_TIME_LIMITS) {
            $clock.ElapsedMilliseconds | Should -BeLessThan 15000
        }

        Wait-Until { (Get-WiberLog $sick -Tail 1000).Text -match 'HEALTH -> disk_stalled' } 'the log line'

        Get-WiberJob export -State Dead | Stop-WiberJob
        Remove-Item $broken
        $null = Connect-WiberNode $sick
        Send-WiberMessage reports again
        $null = Resume-WiberSchedule nightly
        Start-Terminal mail ('queue', 'run', 'mail' + $handler)
        $null = & $program @prefix backup (New-Item $backups -ItemType Directory) --keep 1 --scheduled --config $cluster.Config
        Wait-Problem @()
    }
}
