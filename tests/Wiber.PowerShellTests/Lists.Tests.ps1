# A pipeline gets what the screen shows, and a printed value is read back as the same value. WIBER_SEARCH_PERCENT scales the seeds.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    $percent = [int] ($env:WIBER_SEARCH_PERCENT ?? 10)

    function Use-Zone {
        param([string] $Name)
        $env:TZ = $Name
        [TimeZoneInfo]::ClearCachedData()
    }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'A list' {
    It 'gives a pipeline the names that it displays, and a removal no others' {
        foreach ($seed in 0..($percent / 10)) {
            $random, $topics, $groups, $queues = [random]::new($seed), @(), @(), @()
            foreach ($name in 0..4 | ForEach-Object { "s$seed-$_" }) {
                if ($random.Next(3) -eq 0) { $queues += $name; $null = New-WiberQueue $name }
                elseif (-not $topics -or $random.Next(2)) { $topics += $name; Send-WiberMessage $name x }
                else { $groups += $name; Reset-WiberConsumerGroup $name -Topic $topics[0] -To Earliest -Confirm:$false }
            }

            foreach ($list in @{ Code = { Get-WiberTopic 6>$null | Out-String }; Piped = Get-WiberTopic; Created = $topics },
                @{ Code = { Get-WiberQueue | Out-String }; Piped = Get-WiberQueue; Created = $queues }) {
                "$([regex]::Matches((& $list.Code), '(?m)^s\d\S+').Value)" | Should -Be "$($list.Created)" -Because "of seed $seed"
                "$($list.Piped)" | Should -Be "$($list.Created)" -Because "of seed $seed"
            }

            Get-WiberQueue | Remove-WiberQueue -Confirm:$false
            "$(Get-WiberConsumerGroup)" | Should -Be "$groups" -Because "of seed $seed"
            Get-WiberConsumerGroup | Remove-WiberConsumerGroup -Confirm:$false
            Get-WiberTopic * | Remove-WiberTopic -Confirm:$false
        }
    }
}

Describe 'A printed value' -Tag NotOnWine {
    BeforeAll {
        $zone, $culture = $env:TZ, [cultureinfo]::CurrentCulture
    }

    AfterEach {
        [cultureinfo]::CurrentCulture = $culture
        Use-Zone $zone
    }

    It 'is read as the same value in every time zone and culture, unless it has no year' {
        $zones = 'UTC', 'America/New_York', 'Europe/Berlin', 'Asia/Kathmandu', 'Pacific/Kiritimati'
        $cultures = 'en-US', 'en-GB', 'de-DE', 'nl-NL', 'sv-SE', 'fi-FI', 'ja-JP', 'hu-HU', 'th-TH', 'tr-TR'
        $instants = [Wiber.PowerShell.Parameters.InstantTransformationAttribute]::new()
        $durations = [Wiber.PowerShell.Parameters.DurationTransformationAttribute]::new()
        $wrong = foreach ($seed in 0..($percent * 5)) {
            $random = [random]::new($seed)
            Use-Zone $zones[$random.Next($zones.Count)]
            [cultureinfo]::CurrentCulture = $cultures[$random.Next($cultures.Count)]
            $place = "seed $seed in $env:TZ, $([cultureinfo]::CurrentCulture)"
            $time = [datetimeoffset]::FromUnixTimeSeconds(1800000000 + $random.Next(100000000))
            $texts = @(
                ([pscustomobject] @{ Time = $time.ToLocalTime() } | ConvertTo-Csv | ConvertFrom-Csv).Time
                [Wiber.PowerShell.Shown]::Occurrences(@($time), $zones[$random.Next($zones.Count)])

                # A column has no space for an offset.
                if (-not [TimeZoneInfo]::Local.IsAmbiguousTime($time)) { [Wiber.PowerShell.Shown]::Time($time, 'yyyy-MM-dd HH:mm:ss') }
            )
            foreach ($text in $texts) {
                if ($(try { $instants.Transform($null, $text) } catch { $null }) -ne $time) { "$text, $place" }
            }

            $short = [Wiber.PowerShell.Shown]::Time($time, 'MM-dd HH:mm')
            if ($(try { $instants.Transform($null, $short) } catch { $null })) { "$short, $place" }

            $duration = [timespan]::new($random.Next(24), $random.Next(60), 0)
            foreach ($text in [Wiber.PowerShell.Shown]::Duration($duration), [Wiber.PowerShell.Shown]::Elapsed($duration), "$duration") {
                if ($(try { $durations.Transform($null, $text) } catch { $null }) -ne $duration) { "$text, $place" }
            }
        }

        $wrong | Select-Object -First 10 | Should -BeNullOrEmpty
    }

    It 'of a schedule is in the local time zone for a topic as for a queue' -Skip:$IsWindows {
        Use-Zone Asia/Tokyo
        $null = New-WiberQueue zoned

        (New-WiberSchedule of-queue '0 9 29 2 *' -Queue zoned).TimeZone | Should -Be Asia/Tokyo
        (New-WiberSchedule of-topic '0 9 29 2 *' ticks).TimeZone | Should -Be Asia/Tokyo
    }
}

Describe 'An argument that needs a guess' {
    It 'is rejected for an offset in one of several partitions' {
        $null = New-WiberTopic spread -Partitions 3
        Send-WiberMessage spread kept -Partition 0

        { Remove-WiberMessage spread 0 -Confirm:$false -ErrorAction Stop } | Should -Throw '*specify -Partition*'
        { Get-WiberMessage spread -Offset 0 -ErrorAction Stop } | Should -Throw '*specify -Partition*'
        (Get-WiberMessage spread -Offset 0 -Partition 0).Payload | Should -Be kept
        Get-WiberMessage spread | Remove-WiberMessage -Confirm:$false
        Get-WiberMessage spread | Should -BeNullOrEmpty
    }

    It 'is rejected for the existing messages of a topic that does not exist' {
        { New-WiberQueue packing -Topic ordres -RunExisting -ErrorAction Stop } | Should -Throw '*"ordres" does not exist*'
        Get-WiberTopic ordres* | Should -BeNullOrEmpty
    }
}
