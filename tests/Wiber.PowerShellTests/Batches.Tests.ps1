# Cmdlets that process their input in batches, while the pipeline continues.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
}

Describe 'Piped input that is processed in batches' {
    BeforeAll {
        $cluster = Start-ScenarioCluster
        $wiber = @(Get-CliCommand)

        function Add-DeadJob([string] $Queue, [int] $Count) {
            $null = New-WiberQueue $Queue
            $null = 1..$Count | Start-WiberJob $Queue -Id { "job-$_" }
            Receive-WiberMessage $Queue -Queue $Queue -MaxMessages $Count | Deny-WiberMessage -Reason test
            Wait-Until { @(Get-WiberDeadLetter "$Queue.dead" -ErrorAction Ignore).Count -eq $Count } 'the dead letters'
        }
    }

    AfterAll {
        Stop-ScenarioCluster $cluster
    }

    It 'is sent back in order, except for the letter of a cancelled job' {
        Add-DeadJob letters 600
        Stop-WiberJob letters job-300 -Confirm:$false
        $letters = Get-WiberDeadLetter letters.dead
        $rejected = $letters | Restore-WiberDeadLetter -ErrorAction Continue 2>&1
        @($rejected -match 'cancelled job').Count, @($rejected).Count | Should -Be 1, 1
        (Get-WiberDeadLetter letters.dead).Payload | Should -Be 300
        (Receive-Committed letters -Queue letters -MaxMessages 599).Payload | Should -Be ($letters.Payload -ne 300)
    }

    It 'is sent back only as far as a later command takes the results' {
        Add-DeadJob few 50
        $null = Get-WiberDeadLetter few.dead | Restore-WiberDeadLetter -PassThru -ErrorAction Continue | Select-Object -First 5
        @(Get-WiberDeadLetter few.dead).Count | Should -Be 45
    }

    It 'is sent back by the CLI up to a letter that is rejected' {
        Add-DeadJob mixed 3
        $null = New-WiberTopic values -Compact
        Send-WiberMessage values old -Key price
        $null = Register-WiberHandler values { throw 'invalid' } -Group readers -Attempts 1 -DeadLetterTopic mixed.dead
        Wait-Until { @(Get-WiberDeadLetter mixed.dead).Count -eq 4 } 'the letter of the compacted topic'
        Unregister-WiberHandler values
        & $wiber[0] @($wiber | Select-Object -Skip 1) dead send-back mixed.dead --all --config $cluster.Config 2>&1 | Out-Null
        $LASTEXITCODE | Should -Not -Be 0
        (Get-WiberDeadLetter mixed.dead).Payload | Should -Be old
    }

    It 'is sent back once by the CLI' {
        Add-DeadJob commands 250
        Stop-WiberJob commands job-120 -Confirm:$false
        $lines = & $wiber[0] @($wiber | Select-Object -Skip 1) dead send-back commands.dead --all --json --config $cluster.Config 2> $null
        ($lines | ConvertFrom-Json).offset | Should -Be (250..498)
        (Get-WiberDeadLetter commands.dead).Payload | Should -Be 120
    }

    It 'is deleted, and a missing message fails alone' {
        1..1200 | Send-WiberMessage spam
        $positions = 0..599 + 5000 + 600..1198 | ForEach-Object { [pscustomobject] @{ Topic = 'spam'; Offset = $_ } }
        $failures = $positions | Remove-WiberMessage -Confirm:$false -ErrorAction Continue 2>&1
        $failures.TargetObject | Should -Be 'spam[0]@5000'
        (Get-WiberMessage spam).Payload | Should -Be 1200
    }

    It 'is not deleted after an error that stops the pipeline' {
        1..100 | Send-WiberMessage kept
        $positions = 0..9 + 5000 + 10..99 | ForEach-Object { [pscustomobject] @{ Topic = 'kept'; Offset = $_ } }
        { $positions | Remove-WiberMessage -Confirm:$false -ErrorAction Stop } | Should -Throw '*5000*'
        (Get-WiberMessage kept).Offset | Should -Be (10..99)
    }

    It 'is finished although an earlier command fails' {
        1..50 | Send-WiberMessage partial
        $messages = Get-WiberMessage partial
        { & { $messages; throw 'the source failed' } | Remove-WiberMessage -Confirm:$false -ErrorAction Continue } | Should -Throw 'the source failed'
        Get-WiberMessage partial | Should -BeNullOrEmpty
    }

    It 'is not committed by its consumer if its deletion fails' {
        1..20 | Send-WiberMessage targets
        0..9 + 5000 + 10..19 | Send-WiberMessage erasures
        try {
            Receive-WiberMessage erasures -Group erasers |
                ForEach-Object { [pscustomobject] @{ Topic = 'targets'; Offset = [long] "$($_.Payload)" } } |
                Remove-WiberMessage -Confirm:$false -ErrorAction SilentlyContinue
        }
        catch {
            "$_" | Should -Not -BeNullOrEmpty
        }

        (Get-WiberConsumerGroup erasers).Lag | Should -Be 11
        Receive-WiberMessage erasures -Group erasers |
            ForEach-Object { [pscustomobject] @{ Topic = 'targets'; Offset = [long] "$($_.Payload)" } } |
            Remove-WiberMessage -Confirm:$false -ErrorAction Ignore
        (Get-WiberConsumerGroup erasers).Lag | Should -Be 0
        Get-WiberMessage targets | Should -BeNullOrEmpty
    }
}
