# Requests and their answers, and messages that come later.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster
}

AfterAll {
    Get-WiberHandler | Unregister-WiberHandler
    Stop-ScenarioCluster $cluster
}

Describe 'A request' {
    It 'is answered by a handler, as text and as objects' {
        Register-WiberHandler prices { Send-WiberReply ([ordered]@{ Item = "$_"; Price = 3 }) -To $_ } -Group clerks | Out-Null
        $answer = Invoke-WiberRequest prices tea -TimeoutSeconds 60
        $answer.Payload.Item, $answer.Payload.Price | Should -Be 'tea', 3
        ('milk', 'sugar' | Invoke-WiberRequest prices -TimeoutSeconds 60).GetText() | Should -Be '{"Item":"milk","Price":3}', '{"Item":"sugar","Price":3}'
        Unregister-WiberHandler prices
    }

    It 'is answered by a handler, which knows what it works on' {
        Register-WiberHandler sizes { "$_ is small" | Send-WiberReply } -Group clerks | Out-Null
        ('tea', 'milk' | Invoke-WiberRequest sizes -Timeout 60).Payload | Should -Be 'tea is small', 'milk is small'
        Unregister-WiberHandler sizes
    }

    It 'is processed once, with a warning, if its reply to <_> is undeliverable' -ForEach 'narrow', 'no topic!' {
        $topic = "undeliverable$($_.Length)"
        New-WiberTopic narrow -MessageBytesMax 3 -ErrorAction Ignore | Out-Null
        Send-WiberMessage $topic x -Headers @{ 'reply-to' = $_; 'correlation-id' = '1' }
        Register-WiberHandler $topic { Send-WiberReply 'far too long' } -Group $topic -Attempts 1 | Out-Null
        Wait-Until { (Get-WiberHandler $topic).Lag -eq 0 } -For 'the request'
        $handler = Get-WiberHandler $topic
        Unregister-WiberHandler $topic

        $handler.LastError | Should -BeNullOrEmpty
        $handler.LastWarning | Should -BeLike "*request $topic*@0*"
        { Send-WiberReply 'far too long' -To (Receive-WiberMessage $topic) -ErrorAction Stop } | Should -Throw
    }

    It 'is processed once if its reply fails temporarily' {
        $probe = [Net.Sockets.TcpListener]::new([ipaddress]::Loopback, 0)
        $probe.Start()
        $address = "http://127.0.0.1:$($probe.LocalEndpoint.Port)"
        $probe.Stop()
        $node = [Net.HttpListener]::new()
        $node.Prefixes.Add("$address/")
        $node.Start()
        try {
            Send-WiberMessage flaky x -Headers @{ 'reply-to' = 'replies'; 'correlation-id' = '1' }
            Register-WiberHandler flaky { Send-WiberReply 3 -Config $using:address -RequestTimeout 500ms } -Group flaky -Attempts 1 | Out-Null

            # The node is overloaded for longer than one call retries.
            $outage = [Diagnostics.Stopwatch]::new()
            $next = $node.GetContextAsync()
            $deadline = (Get-Date).AddSeconds(60)
            while (((Get-WiberHandler flaky).Lag -ne 0 -or -not $outage.IsRunning) -and (Get-Date) -lt $deadline) {
                if (-not $next.Wait(100)) { continue }
                $outage.Start()
                $isUp = $outage.ElapsedMilliseconds -gt 1500 -and $next.Result.Request.Url.AbsolutePath -like '*/messages'
                $body = $isUp ? '{"topic":"replies","partition":0,"offset":0,"id":"r","duplicate":false}' : '{"status":503,"code":"overloaded"}'
                $next.Result.Response.StatusCode = $isUp ? 200 : 503
                $next.Result.Response.Close([Text.Encoding]::UTF8.GetBytes($body), $false)
                $next = $node.GetContextAsync()
            }

            $handler = Get-WiberHandler flaky
            $handler.Lag, $handler.LastError, $handler.LastWarning | Should -Be 0, $null, $null
        }
        finally {
            Unregister-WiberHandler flaky
            $node.Close()
        }
    }

    It 'is answered by a pipeline, which knows what it works on' {
        Invoke-WiberRequest sums 41 -TimeoutSeconds 1 -ErrorAction SilentlyContinue -ErrorVariable late
        $late[0].FullyQualifiedErrorId | Should -BeLike 'NoAnswer,*'
        $request = Receive-WiberMessage sums
        $request.ReplyBefore | Should -BeGreaterThan $request.Timestamp
        $replies = Receive-WiberMessage sums -Group adders | ForEach-Object { 1 + $_.Payload } | Send-WiberReply -PassThru
        $replies.Topic | Should -Be 'wiber.replies'
        (Get-WiberMessage wiber.replies -Id $replies.Id).Payload | Should -Be '42'
    }

    It 'is a request only if it asks for an answer' {
        Send-WiberMessage plain 'x'
        Receive-WiberMessage plain | Send-WiberReply -ErrorAction SilentlyContinue -ErrorVariable refused
        $refused[0].FullyQualifiedErrorId | Should -BeLike 'InvalidArgument,*'
        "$($refused[0])" | Should -Match 'is not a request'
    }
}

Describe 'A delayed message' {
    It 'waits for its time, and is then in its topic' {
        $sent = Send-WiberMessage reminders 'soon' -Delay 2s -Key ana -PassThru
        $sent.Topic | Should -Be 'wiber.delayed'
        $sent.DeliverAt | Should -BeGreaterThan $sent.Timestamp
        Wait-Until { Receive-WiberMessage reminders } -For 'the message'
        $delivered = Receive-WiberMessage reminders
        $delivered.Payload, $delivered.Key, $delivered.Id | Should -Be 'soon', 'ana', $sent.Id
        $delivered.Timestamp | Should -Not -BeLessThan $sent.DeliverAt
    }

    It 'reads a date as Export-Csv wrote it in <_>' -ForEach 'en-GB', 'de-DE', 'en-US' {
        $due = 1..90 | ForEach-Object { (Get-Date).Date.AddDays($_).AddHours(9) } |
            Where-Object { $_.Day -le 12 -and $_.Day -ne $_.Month } | Select-Object -First 1
        $original = [cultureinfo]::CurrentCulture
        try {
            [cultureinfo]::CurrentCulture = $_
            $sent = [pscustomobject]@{ Due = $due } | ConvertTo-Csv | ConvertFrom-Csv | Send-WiberMessage dated -At { $_.Due } -PassThru
        }
        finally {
            [cultureinfo]::CurrentCulture = $original
        }

        $sent.DeliverAt.LocalDateTime | Should -Be $due
        $sent | Remove-WiberMessage -Confirm:$false
    }

    It 'has a time of its own in a pipeline, and can be listed and cancelled' {
        $due = (Get-Date).AddDays(1)
        $plan = 1..3 | ForEach-Object { [pscustomobject]@{ Text = "job $_"; Due = $due.AddHours($_) } }
        $sent = $plan | Send-WiberMessage jobs -Payload { $_.Text } -At { $_.Due } -PassThru
        $sent | ForEach-Object { $_.DeliverAt.UtcDateTime.ToString('s') } | Should -Be ($plan | ForEach-Object { $_.Due.ToUniversalTime().ToString('s') })
        $waiting = Get-WiberMessage wiber.delayed -Headers @{ 'wiber-delayed-topic' = 'jobs' }
        $waiting.Payload | Should -Be 'job 1', 'job 2', 'job 3'
        $waiting.DeliverAt | Should -Be $sent.DeliverAt
        $waiting.DeliverTo | Should -Be 'jobs', 'jobs', 'jobs'
        foreach ($shown in ($waiting | Out-String), ($sent | Out-String)) {
            $shown | Should -Match $due.AddHours(1).ToString('yyyy-MM-dd HH:mm:ss') -Because 'people look for the time'
        }
        $waiting | Remove-WiberMessage -Confirm:$false
        Get-WiberMessage wiber.delayed -Headers @{ 'wiber-delayed-topic' = 'jobs' } | Should -BeNullOrEmpty
    }

    It 'refuses <What>' -ForEach @(
        @{ What = 'a delay that is none'; Given = @{ Delay = 'later' } }
        @{ What = 'a delay that is too long'; Given = @{ Delay = '367d' } }
        @{ What = 'a time that is how long ago'; Given = @{ At = '10m' } }
        @{ What = 'both'; Given = @{ At = '2030-01-01'; Delay = '10m' } }
    ) {
        Send-WiberMessage reminders 'x' @Given -ErrorAction SilentlyContinue -ErrorVariable refused
        $refused[0].FullyQualifiedErrorId | Should -BeLike 'InvalidArgument,*'
    }
}

Describe 'A schedule' {
    It 'is created, run, paused, resumed and removed' {
        $created = New-WiberSchedule leap '0 9 * 2 MON#5' leaps @{ Payload = 1; Days = 7 } -TimeZone 'Tokyo Standard Time' -Key k
        $created.NextRun.UtcDateTime.ToString('MM-dd HH') | Should -Be '02-29 00'
        $run = $created | Start-WiberSchedule -PassThru
        $message = Get-WiberMessage leaps -AsJson
        $message.Id, $message.Key, $message.Payload.Days | Should -Be $run.Id, 'k', 7
        Get-WiberSchedule lea* | Suspend-WiberSchedule -PassThru | Out-String -Width 200 | Should -Match 'leaps +paused'
        (Resume-WiberSchedule leap -PassThru).NextRun | Should -Be $created.NextRun
        Get-WiberSchedule leap | Out-String -Width 200 | Should -Match 'leaps +\d+-02-29 09:00:00\+09:00'
        Remove-WiberSchedule leap -Confirm:$false
        { Get-WiberSchedule leap -ErrorAction Stop } | Should -Throw -ErrorId '*UnknownSchedule*'
    }

    It 'is not mistaken for its topic, and reports that the topic was deleted' {
        $schedule = New-WiberSchedule twin '0 9 * 2 MON#5' twin -TimeZone Europe/Berlin
        { $schedule | Remove-WiberTopic -Confirm:$false -ErrorAction Stop } | Should -Throw '*does not name a topic*'
        { Get-WiberTopic twin | Remove-WiberSchedule -Confirm:$false -ErrorAction Stop } | Should -Throw
        Remove-WiberTopic twin -Confirm:$false
        (Get-WiberSchedule twin -WarningVariable warnings -WarningAction SilentlyContinue).Paused | Should -BeTrue
        "$warnings" | Should -Match 'topic was deleted'
        (Test-WiberCluster | Where-Object Check -EQ Schedule).Target | Should -Be twin
    }
}
