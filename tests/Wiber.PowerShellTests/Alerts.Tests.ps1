# Register-WiberHandler -Problem and wiber doctor --watch report each problem once, through failures of the cluster and the receiver.

Describe 'Alerts' {
    BeforeAll {
        Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
        $cluster = Start-ScenarioCluster
        $program, $prefix = Get-CliCommand

        function Start-Cli {
            param([string[]] $Arguments)
            $start = [Diagnostics.ProcessStartInfo]::new($program, [string[]] (@($prefix) + $Arguments).Where({ $_ }))
            $start.RedirectStandardOutput = $start.RedirectStandardError = $true
            [Diagnostics.Process]::Start($start)
        }
    }

    AfterEach { Get-WiberHandler -WarningAction Ignore | Unregister-WiberHandler }

    AfterAll { Stop-ScenarioCluster $cluster }

    It 'sends one alert for a bad night with a killed leader and a killed worker, and one for its end' {
        $alerts = [Collections.Concurrent.ConcurrentQueue[object]]::new()
        $broken = New-Item "$TestDrive/broken"
        $null = Register-WiberHandler -Problem { ($using:alerts).Enqueue($_) }
        $watcher = Start-Cli doctor, --watch, --json, --config, ($cluster.Nodes.Uri -join ',')
        $printed = $watcher.StandardOutput.ReadToEndAsync()
        $null = New-WiberQueue import -Attempts 2 -Pause 100ms
        1..2000 | Start-WiberJob import | Out-Null
        $worker = Start-Cli queue, run, import, --config, $cluster.Config, '--', ([Environment]::ProcessPath), -NoProfile, -Command, 'Start-Sleep 5'
        try {
            Wait-Until { Get-WiberJob import -State Running } 'the first worker'
            $worker.Kill($true)
            $null = Register-WiberHandler import -Parallel 2 {
                if ([int] "$($_.Payload)" -in 100, 1000, 1900 -and (Test-Path $using:broken)) { throw "row $($_.Payload) has no address" }
            }
            Wait-Until { Get-WiberJob import -State Dead } 'the first dead job'
            $leader = Get-WiberNode | Where-Object Role -EQ Leader
            $leader | Stop-WiberNode -Force
            Wait-Until { Get-WiberNode | Where-Object Role -EQ Leader } 'the new leader'
            $null = Start-WiberNode $leader.Id
            Wait-Until { (Get-WiberConsumerGroup import).Lag -eq 0 -and $alerts.Count } 'the night' -Seconds 180

            Remove-Item $broken
            Get-WiberJob import -State Dead | Restart-WiberJob -PassThru | Wait-WiberJob | Should -HaveCount 3
            Wait-Until { $alerts.Count -gt 1 } 'the end' -Seconds 120
            Start-Sleep -Seconds 5 # The CLI polls at its own times.
        }
        finally {
            $worker, $watcher | ForEach-Object { $_.Kill($true) }
        }

        # A busy machine can add a real problem, such as a slow disk.
        $ofNight = { $_.Check -notin 'Disk', 'Lag' }
        foreach ($sent in $alerts.ToArray().Where($ofNight), @($printed.Result.Trim() -split '\n' | ConvertFrom-Json).Where($ofNight)) {
            $sent.ForEach({ "$($_.Change) $($_.Key)" }) | Should -Be 'New jobs/import', 'Ended jobs/import'
            $sent[0].Text | Should -Match 'dead: import@\d+.*; (latest error|causes?: \d+ ×):? row (\d+|…) has no address.* -> .*(Restart-WiberJob|wiber jobs retry)'
        }
    }

    It 'retries a script block that throws or hangs, shows that, and stops' {
        $null = New-WiberQueue mail -Attempts 1
        $null = Start-WiberJob mail
        $null = Register-WiberHandler mail { throw 'mailbox full' }
        $calls = [Collections.Concurrent.ConcurrentQueue[object]]::new()
        $handler = Register-WiberHandler -TimeLimit 3s -Problem {
            if ($_.Target -eq 'mail') { ($using:calls).Enqueue($_) }
            switch (($using:calls).Count) { 1 { Start-Sleep 600 } 2 { throw 'relay down' } }
            "$_"
        }
        Wait-Until { ($script:shown = Get-WiberHandler $handler.Topic -WarningAction Ignore).Handled } 'the delivery'

        $script:shown.Failures | Should -BeGreaterOrEqual 2
        $script:shown.LastError | Should -BeLike 'the alert for jobs/mail was not delivered: relay down*'
        Assert-Output (Get-GuideBlock observability.md text) $script:shown.Output.Text.Replace($cluster.Name, 'shop')
        (Test-WiberCluster | Where-Object Target -EQ mail).Key | Should -Be $calls.ToArray()[0].Key
        $handler | Unregister-WiberHandler
        (Get-WiberHandler).Topic | Should -Be mail
        Get-WiberJob mail -State Dead | Stop-WiberJob
    }

    It 'posts a test alert to a webhook, reports a failure, and registers nothing' {
        $url = "http://127.0.0.1:$((Get-InternalType Admin.Processes.FreePorts)::PickNodes(1)[0].Port)/"
        $listener = [Net.HttpListener]::new()
        $listener.Prefixes.Add($url)
        $listener.Start()
        try {
            $request = $listener.GetContextAsync()
            { Register-WiberHandler -TestAlert -TimeLimit 5s -ErrorAction Stop -Problem { $_.Post($using:url, 'Discord') } } |
                Should -Throw -ErrorId 'AlertNotDelivered*'
            $body = [IO.StreamReader]::new($request.Result.Request.InputStream).ReadToEnd() | ConvertFrom-Json
            $body.content | Should -BeLike "Test alert for $($cluster.Name):*"
        }
        finally {
            $listener.Close()
        }

        $alerts = [Collections.Concurrent.ConcurrentQueue[object]]::new()
        Register-WiberHandler -TestAlert -Problem { ($using:alerts).Enqueue($_) } | Should -BeNullOrEmpty
        $alerts.ToArray().Change | Should -Be Test
        Get-WiberHandler | Should -BeNullOrEmpty
    }

    It 'paces the posts of a script block, and ends when its webhook is deleted' {
        $url = "http://127.0.0.1:$((Get-InternalType Admin.Processes.FreePorts)::PickNodes(1)[0].Port)/"
        $listener = [Net.HttpListener]::new()
        $listener.Prefixes.Add($url)
        $listener.Start()
        try {
            foreach ($queue in 'fax', 'telex') {
                $null = New-WiberQueue $queue -Attempts 1
                $null = Start-WiberJob $queue
                $null = Register-WiberHandler $queue { throw 'no line' }
            }
            Wait-Until { (Get-WiberJob fax -State Dead) -and (Get-WiberJob telex -State Dead) } 'the dead jobs'
            $handler = Register-WiberHandler -Problem { $_.Post($using:url, 'Discord') }
            $times = foreach ($status in 204, 410) {
                $request = $listener.GetContextAsync()
                Wait-Until { $request.IsCompleted } 'a post'
                [Diagnostics.Stopwatch]::GetTimestamp()
                $request.Result.Response.StatusCode = $status
                $request.Result.Response.Close()
            }
            Wait-Until { ($script:shown = Get-WiberHandler $handler.Topic -WarningAction Ignore).State -eq 'Failed' } 'the end'

            $script:shown.LastError | Should -BeLike '*status 410*the webhook was deleted*'
            [Diagnostics.Stopwatch]::GetElapsedTime($times[0], $times[1]).TotalSeconds | Should -BeGreaterThan 1.9
        }
        finally {
            $listener.Close()
            'fax', 'telex' | ForEach-Object { Get-WiberJob $_ -State Dead | Stop-WiberJob }
        }
    }

    It 'starts while the cluster is down, and reports that once' {
        New-ConfigFile "$TestDrive/down.toml"
        $alerts = [Collections.Concurrent.ConcurrentQueue[object]]::new()

        $null = Register-WiberHandler -Config "$TestDrive/down.toml" -Problem { ($using:alerts).Enqueue($_) }

        Wait-Until { $alerts.Count } 'the alert' -Seconds 120
        $alerts.ToArray().ForEach({ "$($_.Severity) $_" }) | Should -BeLike 'Error Problem in own: Leader: the cluster has no leader*'
    }
}
