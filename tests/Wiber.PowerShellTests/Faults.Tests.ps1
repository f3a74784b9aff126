# Faults that an application feels, and the verdict on its results.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
}

Describe 'An injected fault' {
    BeforeAll {
        $cluster = Start-ScenarioCluster
        $wiber = @(Get-CliCommand)
        Push-Location $TestDrive

        function Invoke-Cli { $input | & $wiber[0] @($wiber | Select-Object -Skip 1) --config $cluster.Config @args }

        function Invoke-Leader {
            param([string] $Path, [string] $Method = 'Get', [string] $Body, [hashtable] $Headers = @{})
            $leader = (Get-WiberNode | Where-Object Role -EQ Leader).Uri
            Invoke-WebRequest ([uri]::new($leader, $Path)) -Method $Method -Body ($Body ? $Body : $null) -Headers $Headers -SkipHttpErrorCheck
        }

        function Get-Verdict {
            try { Assert-WiberDelivery $topic @args } catch { $_ }
        }
    }

    AfterAll {
        Pop-Location
        Stop-ScenarioCluster $cluster
    }

    BeforeEach {
        Clear-WiberFault -Timeout 2m
        $topic = "t$(Get-Random)"
        $group = "g$topic"
        $file = Join-Path $TestDrive "$topic.txt"
        $null = New-WiberTopic $topic
    }

    AfterEach { Get-WiberHandler | Unregister-WiberHandler }

    It 'fires at message 100 of a batch of 200 that is piped into <Name>' -ForEach @(
        @{ Name = 'the cmdlet'; Send = { 1..200 | Send-WiberMessage $topic -Key { $_ } -RequestTimeout 1m } }
        @{ Name = 'the CLI'; Send = { 1..200 | Invoke-Cli send $topic --timeout 60 } }
    ) {
        Set-WiberTopic $topic -Partitions 3
        foreach ($run in 1..($env:WIBER_FAULT_RUNS ?? 2)) {
            Clear-WiberFault
            $before = (Get-WiberTopic $topic).MessageCount
            Add-WiberFault -Topic $topic -At 100 -Run { Set-Content $using:file (Get-WiberTopic $using:topic).MessageCount }
            & $Send
            (Get-Content $file) - $before | Should -Be 100
            Assert-WiberDelivery $topic -Expected (1..200) -Once
        }
    }

    It 'survives the failover that another one causes' {
        Add-WiberFault -Topic $topic -At 5 -Run { Get-WiberNode | Where-Object Role -EQ Leader | Stop-WiberNode -Force }
        Add-WiberFault -Topic $topic -At 15 -Run { Set-Content $using:file (Get-WiberTopic $using:topic).MessageCount }
        1..20 | Send-WiberMessage $topic -RequestTimeout 1m
        Assert-WiberDelivery $topic -Once -InOrder -Expected (1..20)
        Get-Content $file | Should -Be 15
        Get-WiberNode | Where-Object State -EQ Down | Should -HaveCount 1
    }

    It 'withholds an acknowledgement from the library''s retries, but not from the application''s' {
        Add-WiberFault LoseAck -Topic $topic -At 2
        Send-WiberMessage $topic one -Id 1
        { Send-WiberMessage $topic two -Id 2 -RequestTimeout 3s -ErrorAction Stop } | Should -Throw -ErrorId 'OutcomeUnknown,*'
        (Send-WiberMessage $topic two -Id 2 -PassThru).Duplicate | Should -BeTrue
        Assert-WiberDelivery $topic -Once -Expected one, two
    }

    It 'withholds an acknowledgement from plain HTTP, which may retry with its sequence number' {
        Add-WiberFault LoseAck -Topic $topic
        $request = @{ Path = "/v1/topics/$topic/messages"; Method = 'Post'; Body = '{"payload":"x"}'; Headers = @{ 'Wiber-Producer' = '7'; 'Wiber-Sequence' = '1' } }
        (Invoke-Leader @request).StatusCode | Should -Be 504
        ((Invoke-Leader @request).Content | ConvertFrom-Json).duplicate | Should -BeTrue
    }

    It 'redelivers to the running handler of a <Kind>' -ForEach @(@{ Kind = 'group' }, @{ Kind = 'queue' }) {
        $block = { Add-Content $using:file $_.Payload }
        if ($Kind -eq 'queue') {
            $null = New-WiberQueue $group -Topic $topic
            $null = Register-WiberHandler $group $block
        }
        else {
            $null = Register-WiberHandler $topic $block -Group $group
        }

        Add-WiberFault Redeliver -Group $group -At 3
        1..5 | Send-WiberMessage $topic
        Assert-WiberDelivery $topic -Group $group -Result { Get-Content $file } -Timeout 1m
        Get-Content $file | Where-Object { $_ -eq 3 } | Should -HaveCount 2
        Get-Verdict -Group $group -Result { Get-Content $file } -Once | Should -Match 'Repeated: [^.]*3(?s).*was delivered again'
    }

    It 'holds the fourth delivery to a <Kind>, whatever other readers get' -ForEach @(@{ Kind = 'group' }, @{ Kind = 'queue' }) {
        $block = { Add-Content $using:file $_.Payload }
        if ($Kind -eq 'queue') {
            $null = New-WiberQueue $group -Topic $topic
            $null = Register-WiberHandler $group $block
        }
        else {
            $null = Register-WiberHandler $topic $block -Group $group
        }

        Add-WiberFault -Group $group -On Delivery -At 4 -Run {
            while (@(Get-Content $using:file -ErrorAction Ignore).Count -lt 3) { Start-Sleep -Milliseconds 20 }
            Add-Content $using:file held
        }
        1..6 | Send-WiberMessage $topic
        Receive-WiberMessage $topic | Should -HaveCount 6
        Assert-WiberDelivery $topic -Group $group -Timeout 1m
        (Get-Content $file)[0..4] | Should -Be 1, 2, 3, 'held', 4
    }

    It 'makes a group rebalance' {
        $null = Register-WiberHandler $topic { } -Group $group
        $generation = (Invoke-Leader "/v1/groups/$group").Content | ConvertFrom-Json | ForEach-Object generation
        Send-WiberMessage $topic x
        Assert-WiberDelivery $topic -Group $group
        Add-WiberFault Rebalance -Group $group
        Wait-Until { ((Invoke-Leader "/v1/groups/$group").Content | ConvertFrom-Json).generation -ge $generation + 2 } 'the member to leave and join'
    }

    It 'fails the verdict if a rebalance found no member' {
        Reset-WiberConsumerGroup $group -Topic $topic -To Earliest -Confirm:$false
        Add-WiberFault Rebalance -Group $group
        Send-WiberMessage $topic x
        Get-Verdict | Should -Match 'Rebalance failed: the group had no member'
    }

    It 'remembers its faults and its start when all nodes restart' {
        Send-WiberMessage $topic earlier
        Clear-WiberFault
        Add-WiberFault LoseAck -Topic $topic -At 5
        $null = Invoke-Cli fault add LoseAck --topic $topic --at 6
        Send-WiberMessage $topic x
        Restart-WiberCluster -Timeout 2m
        "$(Invoke-Cli fault verify $topic)" | Should -Match '1 stored.*never fired'
        Get-Verdict | Should -Match '(?s)1 stored.*never fired'
    }

    It '<Kind> fails publishes, shows as a problem, and ends with the verdict' -ForEach @(
        @{ Kind = 'Cut'; Id = '*'; Extra = @{} }
        @{ Kind = 'Delay'; Id = 'OutcomeUnknown,*'; Extra = @{ Delay = '3s' } }
        @{ Kind = 'FillDisk'; Id = 'DiskFull,*'; Extra = @{} }
    ) {
        1..3 | Send-WiberMessage $topic
        Add-WiberFault $Kind @Extra
        { Send-WiberMessage $topic 4 -Id 4 -Timeout 1s -ErrorAction Stop } | Should -Throw -ErrorId $Id
        (Test-WiberCluster | Where-Object Check -EQ Fault).Message | Should -Be "injected faults are active: $Kind"
        Assert-WiberDelivery $topic -Once
        Send-WiberMessage $topic 4 -Id 4 -ErrorAction Stop
        Test-WiberCluster | Where-Object Check -EQ Fault | Should -BeNullOrEmpty
    }

    It 'fills the disk of one node' {
        Add-WiberFault FillDisk -Node n2
        Wait-Until { Test-WiberCluster | Where-Object { $_.Target -eq 'n2' -and $_.Severity -ne 'Ok' -and $_.Message -match 'free|full' } } 'the full disk'
    }

    It 'drops a link in one direction, so that the old leader hears its successor' {
        $old = (Get-WiberNode | Where-Object Role -EQ Leader).Id
        Add-WiberFault DropLink
        Wait-Until { (Get-WiberCluster).Leader -notin $old, $null } 'another leader'
        Send-WiberMessage $topic x -RequestTimeout 1m
        Wait-Until { (Invoke-RestMethod ([uri]::new((Get-WiberNode $old).Uri, '/v1/status'))).leader -notin $old, $null } 'the old leader to follow'
    }

    It 'loses a disk, but never the last copy' {
        1..3 | Send-WiberMessage $topic
        $identity = Join-Path (Split-Path $cluster.Config) data n2 identity
        $before = (Get-FileHash $identity).Hash
        Stop-WiberNode n3 -Force
        { Add-WiberFault LoseDisk -Node n2 } | Should -Throw '*only copy*'
        Clear-WiberFault -Timeout 2m
        Add-WiberFault LoseDisk -Node n2
        Clear-WiberFault -Timeout 2m
        (Get-FileHash $identity).Hash | Should -Not -Be $before
        (Read-FromNode (Get-WiberNode n2) $topic).Payload | Should -Be 1, 2, 3
    }

    It 'is undone together with every other fault' {
        Suspend-WiberNode n1
        Stop-WiberNode n2 -Force
        Disconnect-WiberNode n3
        Add-WiberFault Cut
        Clear-WiberFault -Timeout 2m
        Send-WiberMessage $topic x -ErrorAction Stop
        Test-WiberCluster | Where-Object Check -In Node, Fault | Where-Object Severity -NE Ok | Should -BeNullOrEmpty
    }

    It 'from a seed is the same every time' {
        $plans = foreach ($seed in 42, 42, 43) {
            Clear-WiberFault
            "$(Invoke-Cli fault add random --topic $topic --seed $seed)" -replace ' \(seed \d+\)'
        }
        $plans[0] | Should -Be $plans[1]
        $plans[0] | Should -Not -Be $plans[2]
    }

    It 'is rejected with the valid names: <Message>' -ForEach @(
        @{ Add = { Add-WiberFault LoseAck -Topic ordres }; Message = 'topic "ordres" does not exist; the topics are: *' }
        @{ Add = { Add-WiberFault Redeliver -Group biling }; Message = 'group "biling" does not exist; the groups are: *' }
        @{ Add = { Add-WiberFault LooseAck }; Message = 'LoseAck, Redeliver' }
        @{ Add = { Add-WiberFault DropLink -Node n9 }; Message = 'the nodes are: n1, n2, n3' }
        @{ Add = { Add-WiberFault Redeliver -Duration 1s }; Message = 'Redeliver has no duration' }
        @{ Add = { Add-WiberFault Random -Topic $topic }; Message = 'Random needs a seed' }
        @{ Add = { Assert-WiberDelivery $topic -Group biling }; Message = 'group "biling" does not exist' }
    ) {
        $Add | Should -Throw "*$Message*"
    }

    It 'fails a test that proved nothing, or whose code failed' {
        Get-Verdict | Should -Match 'proved nothing: .* has no message'
        Add-WiberFault -Topic $topic -Run { throw 'no such service' }
        Add-WiberFault LoseAck -Topic $topic -At 5
        Send-WiberMessage $topic x -RequestTimeout 1m
        Get-Verdict | Should -Match "LoseAck at message 5 of $topic never fired\.\s+Hold .* failed: no such service"
    }

    It 'is cleared together with code that hangs' {
        Add-WiberFault -Topic $topic -Run { Set-Content $using:file running; Start-Sleep 3600 }
        { Send-WiberMessage $topic x -RequestTimeout 5s -ErrorAction Stop } | Should -Throw
        Wait-Until { Test-Path $file } 'the code to start'
        Clear-WiberFault -Timeout 1m
        Send-WiberMessage $topic y -ErrorAction Stop
    }

    It 'has no verdict that passes without checking results' {
        Reset-WiberConsumerGroup $group -Topic $topic -To Earliest -Confirm:$false
        Send-WiberMessage $topic x
        Receive-WiberMessage $topic -Group $group | ForEach-Object { }
        Get-Verdict -Group $group -Once | Should -Match "proved nothing about $group"
        Get-Verdict -By { @{ a = 1 } } -Result { @{ b = 2 } } | Should -Match 'must return strings or numbers'
        Get-Verdict -Result { 'x'; Get-Content missing.txt } -Timeline $TestDrive | Should -Match 'could not be read: Cannot find path'
    }

    It 'leaves a timeline with the logs, in which payloads stay text' {
        Add-WiberFault Delay -Topic $topic -Delay 1ms
        '<script>alert(1)</script>' | Send-WiberMessage $topic
        $page = Get-Content (Get-Verdict -Result { }).TargetObject -Raw
        $page | Should -Not -Match '<script'
        $page | Should -Match '(?s)&lt;script&gt;alert\(1\).* is stored, but has no result.*leads term.*<summary>n3</summary>.*FAULT -&gt; Delay'
    }

    It 'is added, run, verified and cleared by the CLI' {
        Invoke-Cli fault add hold --topic $topic --at 2 | Should -Be "added Hold at message 2 of $topic"
        $module, $config = (Get-ModulePath), $cluster.Config
        $sending = Start-ThreadJob { Import-Module $using:module; 1..3 | ForEach-Object { @{ n = $_ } } | Send-WiberMessage $using:topic -Config $using:config -RequestTimeout 1m }
        Invoke-Cli fault run '--' @wiber --config $cluster.Config history $topic | Should -HaveCount 2
        $sending | Receive-Job -Wait -AutoRemoveJob
        Set-Content $file 1, 3, 2, 2
        $verdict = Invoke-Cli fault verify $topic --by n --results $file --once --in-order --json | ConvertFrom-Json
        $LASTEXITCODE | Should -Be 1
        "$($verdict.repeated) $($verdict.reordered)" | Should -Be '2 2'
        Invoke-Cli fault verify $topic --by n --results $file | Should -Be "${topic}: 3 sent, 3 stored, 4 results. Lost: none."
        Invoke-Cli fault clear | Should -Be 'no faults; all nodes are ready'
    }
}

Describe 'The suite of samples/Orders' {
    It 'has the right verdict on the bug <Bug>' -Tag NotOnWine -ForEach @(
        @{ Bug = 'none'; Test = '*'; Verdict = '^failed 0 of 4' }
        @{ Bug = 'new-id'; Test = 'lost acknowledgement'; Verdict = 'Repeated: \d.*the producer sent it again.* with ID ' }
        @{ Bug = 'not-idempotent'; Test = 'redelivery'; Verdict = 'Repeated: 7\..*was delivered again' }
        @{ Bug = 'commit-first'; Test = 'crash'; Verdict = 'Lost: 7\..*although billing committed it' }
    ) {
        # A copy outside the checkout finds the module by name, as after an installation.
        $copy = Join-Path $TestDrive "shop-$Bug"
        Copy-Item (Join-Path $PSScriptRoot '..' '..' 'samples' 'Orders') $copy -Recurse
        $said = Invoke-PowerShell @"
            `$env:PSModulePath = '$(Get-ModuleSearchPath)'
            `$env:ORDERS_BUG = '$Bug'
            `$ProgressPreference = 'SilentlyContinue'
            `$PSDefaultParameterValues['Start-WiberCluster:Timeout'] = 120
            Import-Module '$((Get-Module Pester).Path)'
            Set-Location '$copy'
            `$result = Invoke-Pester -PassThru -Output None
            `$failed = `$result.Failed | Where-Object ExpandedName -Like '*: $Test'
            "failed `$(`$result.FailedCount) of `$(`$result.TotalCount): `$(`$failed.ErrorRecord)" -replace '\s+', ' '
"@
        "$said" | Should -Match $Verdict
    }
}
