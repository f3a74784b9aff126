# What people see: the default tables against the transcripts in Views, and the cmdlets that speak of queues and jobs.
# WIBER_DOCS=write records the transcripts again. Read their diff before you commit it.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    Import-Module (Get-ModulePath) -Global

    # Returns the lines that a terminal of this width shows, without colors and blank lines.
    function ConvertTo-Screen {
        param([string] $Text)
        $Text -replace '\e\[[\d;]*m' -split '\r?\n' -replace '\s+$' -ne ''
    }
}

Describe 'The default tables' {
    BeforeAll {
        $culture = [cultureinfo]::CurrentCulture
        [cultureinfo]::CurrentCulture = [cultureinfo]::InvariantCulture
    }

    AfterAll {
        [cultureinfo]::CurrentCulture = $culture
    }

    It 'of a <Night> night match their transcript at <Width> columns' -ForEach @(
        foreach ($night in 'good', 'bad') { 80, 120 | ForEach-Object { @{ Night = $night; Width = $_ } } }
    ) {
        $lines = foreach ($step in (& "$PSScriptRoot/Views/Get-Night.ps1" $Night).GetEnumerator()) {
            "PS> $($step.Key)"
            ConvertTo-Screen ($step.Value | Out-String -Width $Width)
            ''
        }

        $file = "$PSScriptRoot/Views/$Night-night-$Width.txt"
        if ($env:WIBER_DOCS -eq 'write') {
            Set-Content $file ($lines -join "`n") -NoNewline
        }

        $lines -join "`n" | Should -BeExactly ((Get-Content $file -Raw) -replace '\r')
    }

    It 'leave the last column of a terminal of 80 free, because the console wraps there' {
        $formats = [xml] (Get-Content "$PSScriptRoot/../../Wiber.PowerShell/Wiber.Format.ps1xml" -Raw)
        foreach ($view in $formats.SelectNodes('//View[TableControl]')) {
            $end = -1
            $ends = $view.SelectNodes('.//TableColumnHeader/Width') | ForEach-Object { ($end += 1 + $_.InnerText) }
            $ends | Should -Not -Contain 80 -Because $view.Name
        }
    }

    It 'all have a transcript' {
        $shown = (& "$PSScriptRoot/Views/Get-Night.ps1" bad).Values | ForEach-Object { $_ } | ForEach-Object { $_.PSTypeNames[0] }
        $formats = [xml] (Get-Content "$PSScriptRoot/../../Wiber.PowerShell/Wiber.Format.ps1xml" -Raw)
        $formats.SelectNodes('//View[TableControl]//TypeName').InnerText | Where-Object { $_ -notin $shown } | Should -BeNullOrEmpty
    }

    It 'show whole numbers, and postponed jobs' {
        $shown = 'good', 'bad' | ForEach-Object { (& "$PSScriptRoot/Views/Get-Night.ps1" $_).Values } | ForEach-Object { $_ | Out-String -Width 80 }
        "$shown" | Should -Not -MatchExactly '\d[KM]\b| …\d+\s'
        "$shown" | Should -Match '\(1 postponed\)'
    }

    It 'continue a word that exceeds its column on the next line' {
        [Wiber.PowerShell.Shown]::Wrap('see /var/lib/wiber/n1/log now', 12) -split "`n" | Should -Be see, /var/lib/wib, er/n1/log, now
    }

    It 'show the property that a column is named after' {
        foreach ($row in (& "$PSScriptRoot/Views/Get-Night.ps1" bad).Values | ForEach-Object { $_ }) {
            $start, $null, $entry = $row | Format-Table
            $labels = $start.shapeInfo.tableColumnInfoList | ForEach-Object { $_.label ?? $_.propertyName }
            for ($i = 0; $i -lt $labels.Count; $i++) {
                # The other cells add a unit, or are shortened.
                $value = $row.($labels[$i])
                $cell = "$(ConvertTo-Screen $entry[0].formatEntryInfo.formatPropertyFieldList[$i].propertyValue)"
                if (($value -is [enum] -or $value -is [string] -or $value -is [long]) -and $cell -match '^(\p{L}+|\d+)$') {
                    $cell | Should -BeExactly "$value" -Because "of the column $($labels[$i]) of $($row.PSTypeNames[0])"
                }
            }
        }
    }
}

Describe 'A queue' {
    BeforeAll {
        $cluster = Start-ScenarioCluster -Nodes 1
        $null = New-WiberQueue reports -Attempts 1
        $null = New-WiberQueue mail
        $handler = Register-WiberHandler reports { "rendering $($_.Payload)"; throw 'the database is offline' }
        $null = Start-WiberJob reports stock -Id rep-stock | Wait-WiberJob -Timeout 60
        Send-WiberMessage orders hello
        Receive-WiberMessage orders -Group billing | Out-Null
    }

    AfterAll {
        Stop-ScenarioCluster $cluster
    }

    It 'is listed without groups' {
        (ConvertTo-Screen (Get-WiberQueue | Out-String -Width 80)) -replace ' +', ' ' -notmatch '^-' | Should -Be @(
            'Name Status WaitingNow Running Retrying Dead Done Workers', 'mail Idle 0 0 0 0 0 0', 'reports Failing 0 0 0 1 0 1')
        (Get-WiberQueue).Group | Should -Be mail, reports
        $null = Get-WiberQueue -OutVariable all | Out-String
        $all.Group | Should -Be mail, reports
        (Get-WiberQueue | Where-Object Status -EQ Failing).State | Should -Be Stable
        (Get-WiberQueue reports | Get-WiberJob -State Dead).Job | Should -Be rep-stock
    }

    It 'has topics that are listed on request' {
        (ConvertTo-Screen (Get-WiberTopic -InformationVariable note 6>$null | Out-String)) -replace ' .*' | Should -Be Topic, '-----', orders
        "$note" | Should -BeLike '*not shown: 6.*Get-WiberTopic `*'
        Get-WiberTopic * | Out-String | Should -Match reports.job-output
        (Get-WiberTopic *).Topic | Should -Be mail, mail.dead, mail.job-output, orders, reports, reports.dead, reports.job-output
        (Get-WiberTopic).Topic | Should -Be orders
        (Get-WiberDeadLetter reports).Topic | Get-Unique | Should -Be reports.dead
    }

    It 'is described without the words of consumer groups' {
        $shown = @(
            { New-WiberQueue mail }, { $handler }, { Get-WiberHandler }, { (Get-WiberHandler).Output }, { Get-WiberQueue }
            { Get-WiberQueue | Format-List }, { Resume-WiberQueue mail -PassThru }, { Get-WiberJob -State Dead }
            { Get-WiberJob -State Dead | Format-List }, { New-WiberSchedule daily '0 2 * * *' -Queue mail }
        ) | ForEach-Object { & $_ | Out-String -Width 120 }
        "$shown" | Should -Not -Match '\b(group|member|lag|partition|offset)'
        $shown[1] | Should -Match 'queue reports'
        $shown[3] | Should -Match 'rep-stock +rendering stock'
    }

    It 'names a failed job by its ID' {
        $null = Receive-WiberJob reports rep-stock -ErrorAction SilentlyContinue -ErrorVariable failed
        "$($failed[-1])" | Should -BeLike 'job rep-stock is dead: the database is offline*'
    }

    Context 'with named jobs' {
        BeforeAll {
            $id = 'nightly@2026-01-03T01:00:00Z/row-17'
            $null = New-WiberQueue rows
            $null = Start-WiberJob rows other -Id other
            $null = Start-WiberJob rows wanted -Id $id
            $null = Register-WiberHandler rows { $_.Payload }
            $null = Wait-WiberJob rows -Id $id -Timeout 60
        }

        It 'finds a job as <_>' -ForEach @(
            'nightly@2026-01-03T01:00:00Z/row-17', '…/row-17', 'rows/nightly@2026-01-03T01:00:00Z/row-17', 'rows@1', 'rows[0]@1', 'rows/0 @ 1'
        ) {
            (Get-WiberJob rows $_).Id | Should -Be $id
            (Get-WiberJob -Id $_).Id | Should -Be $id
            (Wait-WiberJob rows $_ -Timeout 60).Id | Should -Be $id
            Receive-WiberJob -Id $_ | Should -Be wanted
            Receive-WiberJob $_ | Should -Be wanted
            $name = $_
            { Stop-WiberJob rows $name -ErrorAction Stop } | Should -Throw "cannot cancel job $id,*"
            { Restart-WiberJob $name -ErrorAction Stop } | Should -Throw "cannot retry job $id,*"
        }

        It 'takes a handle as the only argument, and as a parent' {
            (Get-WiberJob rows@1).Id | Should -Be $id
            (Start-WiberJob mail child -Parent rows@0).Parent | Should -Be rows/other
        }

        It 'takes an ID as the only argument, and the ID of a child as a parent' {
            (Get-WiberJob rep-stock).Queue | Should -Be reports
            { Get-WiberJob missing -ErrorAction Stop } | Should -Throw '*"missing" does not exist*'
            $child = Start-WiberJob mail child -Id row-1 -Parent rows/other
            (Start-WiberJob mail grandchild -Parent $child.Id).Parent | Should -Be "mail/$($child.Id)"
        }

        It 'prefers an ID to a handle only after -Id' {
            $null = New-WiberQueue twins
            $null = 'first', 'twins@0' | Start-WiberJob twins -Id { $_ }
            (Get-WiberJob twins twins@0).Offset | Should -Be 0
            (Get-WiberJob twins -Id twins@0).Offset | Should -Be 1
            (Stop-WiberJob twins twins@0 -PassThru).Offset | Should -Be 0
            (Stop-WiberJob twins -Id twins@0 -PassThru).Job | Should -Be twins@1
        }

        It 'selects no job by a shortened name of two nights, and shows names that select one' {
            $null = New-WiberQueue nights
            $ids = 'nightly@2026-01-03T01:00:00Z/x', 'nightly@2026-01-04T01:00:00Z/x' +
                (17, 18 | ForEach-Object { "statement-customer-000$_-with-all-attachments.pdf" })
            $null = $ids | Start-WiberJob nights -Id { $_ }
            Stop-WiberJob nights $ids[0]
            foreach ($command in 'Get-WiberJob', 'Stop-WiberJob', 'Restart-WiberJob', 'Receive-WiberJob') {
                { & $command nights …/x -ErrorAction Stop } | Should -Throw '*matches several jobs*'
            }

            $shown = (ConvertTo-Screen (Get-WiberJob nights -After 1h | Out-String -Width 80)) -match '^\S*…' -replace ' .*'
            $shown | ForEach-Object { (Get-WiberJob nights $_).Id } | Sort-Object | Should -Be $ids
        }

        It 'takes a run by the name that a table shows, in the time zone of its schedule' {
            $null = New-WiberQueue zoned
            $schedule = New-WiberSchedule customer-statements '0 2 29 2 *' -Queue zoned -TimeZone Asia/Kathmandu
            $null = Start-WiberSchedule $schedule.Name
            $run = (Get-WiberSchedule $schedule.Name).RecentRuns
            $screen = ConvertTo-Screen ($run | Out-String -Width 80)
            $screen[0] | Should -BeLike '*Asia/Kathmandu'
            $screen[-1] | Should -BeLike "$($run.Time.ToOffset('5:45').ToString('MM-dd HH\:mm')) *…*"
            $name = $screen[-1] -replace '.* '
            (Get-WiberJob -Run $name).Id | Should -Be $run.Id
            (Stop-WiberJob -Run $name -PassThru).Id | Should -Be $run.Id
            { Get-WiberJob -Run zoned@9 -ErrorAction Stop } | Should -Throw '*does not exist*'
        }

        It 'rejects <Code>' -ForEach @(
            @{ Code = 'Stop-WiberJob rows'; Message = 'specify a job of queue rows*' }
            @{ Code = 'Stop-WiberJob rows missing'; Message = 'queue rows has no job*' }
            @{ Code = 'Stop-WiberJob rows rows@99'; Message = 'queue rows has no job*' }
            @{ Code = 'Stop-WiberJob missing'; Message = 'no queue has a job "missing"' }
            @{ Code = 'Stop-WiberJob rows -Topic rows'; Message = '*needs a topic and an offset' }
            @{ Code = 'Get-WiberQueue rows | Stop-WiberJob rows'; Message = 'the piped group*' }
            @{ Code = 'Stop-WiberJob rows …'; Message = '*matches several jobs*' }
            @{ Code = '$null = Start-WiberJob mail -Id other; Stop-WiberJob other'; Message = '*several queues have a job*mail, rows*' }
        ) {
            { Invoke-Expression "$Code -ErrorAction Stop" } | Should -Throw $Message
        }
    }

    It 'has a cluster that reports its start outside the output, and at a prompt that it is stopped' {
        Get-WiberHandler | Unregister-WiberHandler
        Stop-WiberNode n1 -Force
        $prompt = Start-Pipeline $cluster.Config 'function PSConsoleHostReadLine {}; try { Get-WiberJob } catch { "$_" }'
        Wait-Until { $prompt.Running.IsCompleted } 'the error'
        "$($prompt.Output)" | Should -BeLike 'the cluster is stopped*Start-WiberCluster*'
        $null = Stop-Pipeline $prompt
        { Get-WiberJob -RequestTimeout 500ms } | Should -Throw '*127.0.0.1:*'

        Start-WiberCluster -Timeout 60 -InformationVariable said 6>$null | Should -BeNullOrEmpty
        "$said" | Should -BeLike 'Started n1 of cluster *; n1 is the leader in term *.'
    }
}
