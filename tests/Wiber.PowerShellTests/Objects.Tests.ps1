# What people have in their pipelines becomes messages as they mean it: whole, or not at all.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1

    # The warnings of a command, and nothing else of it.
    function Get-Warning {
        param([scriptblock] $Command)
        @(& $Command 3>&1) | Where-Object { $_ -is [System.Management.Automation.WarningRecord] } | ForEach-Object Message
    }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'An expected offset' {
    It 'rejects only the conflicting messages of a pipeline, and is never dropped' {
        New-WiberTopic conditions -Compact | Out-Null
        'a', 'a', 'b' | Send-WiberMessage conditions -Key { $_ } -ExpectedOffset -1 -ErrorAction SilentlyContinue -ErrorVariable conflicts
        $conflicts.Count | Should -Be 1
        $conflicts[0].FullyQualifiedErrorId | Should -BeLike 'ConditionFailed,*'

        $old = Get-WiberMessage conditions -Key a -Current
        foreach ($invalid in $null, '', $false, 0.4, { $null }) {
            { 'x' | Send-WiberMessage conditions -Key a -ExpectedOffset $invalid -ErrorAction Stop } | Should -Throw '*ExpectedOffset*'
        }
        $row = [pscustomobject]@{ Payload = 'row'; Key = 'a'; ExpectedOffset = 99 }
        { $row | Send-WiberMessage conditions -ErrorAction Stop } | Should -Throw '*requires -ExpectedOffset*'
        { $row | Send-WiberMessage conditions -ExpectedOffset { $_.ExpectedOffset } -ErrorAction Stop } | Should -Throw -ErrorId 'ConditionFailed,*'
        $old | Send-WiberMessage conditions -ExpectedOffset { $_.Offset }
        { $old | Send-WiberMessage conditions -ExpectedOffset { $_.Offset } -ErrorAction Stop } | Should -Throw -ErrorId 'ConditionFailed,*'
        Get-WiberMessage conditions -Key a -Current | Send-WiberMessage conditions -Payload { 'new' } -ExpectedOffset { $_.Offset }

        (Get-WiberMessage conditions -Current).Payload | Should -Be 'b', 'new'
    }
}

Describe 'A script block' {
    BeforeAll {
        $orders = 1..60 | ForEach-Object { [pscustomobject]@{ Customer = "c$($_ % 7)"; Number = $_; Region = if ($_ % 2) { 'eu' } else { 'us' } } }
    }

    It 'gives each message its key, and customers are spread over the partitions' {
        New-WiberTopic spread -Partitions 4 | Out-Null
        $orders | Send-WiberMessage spread -Key { $_.Customer }
        $read = Receive-WiberMessage spread
        ($read.Key | Sort-Object -Unique) | Should -Be (0..6 | ForEach-Object { "c$_" })
        ($read.Partition | Sort-Object -Unique).Count | Should -BeGreaterThan 1
    }

    It 'gives each message its other parts' {
        $orders | Select-Object -First 2 | Send-WiberMessage parts -Id { "order-$($_.Number)" } -Sender { $_.Region } -Recipient { 'billing' } `
            -Headers { @{ number = $_.Number } } -ContentType { 'text/csv' } -Partition { 0 } -ClientTimestamp { "2026-01-0$($_.Number)" } `
            -Payload { "$($_.Number);$($_.Customer)" }
        $read = Receive-WiberMessage parts
        $read.Id | Should -Be 'order-1', 'order-2'
        $read.Sender | Should -Be 'eu', 'us'
        $read.Recipient | Should -Be 'billing', 'billing'
        $read.Headers.number | Should -Be '1', '2'
        $read.ContentType | Should -Be 'text/csv', 'text/csv'
        $read.ClientTimestamp.Day | Should -Be 1, 2
        $read.Payload | Should -Be '1;c1', '2;c2'
    }

    It 'that returns no value for -<_> rejects the message' -ForEach @(
        'Key', 'Id', 'Sender', 'Recipient', 'Headers', 'ContentType', 'ClientTimestamp', 'Delay', 'At', 'Partition', 'Payload'
    ) {
        $parameter = $_
        $blocks = @({ $_.Misspelled }; if ($parameter -ne 'Headers') { { } }; if ($parameter -ne 'Payload') { { '' } })
        foreach ($block in $blocks) {
            $arguments = @{ $parameter = $block }
            { $orders[0] | Send-WiberMessage valueless @arguments -ErrorAction Stop } | Should -Throw "*{$block} returned no value*"
        }
        Get-WiberTopic valueless* | Should -BeNullOrEmpty
    }

    It 'may return 0, $false, or a list of any number of headers' {
        Send-WiberMessage listed none
        Send-WiberMessage listed one -Headers @{ a = 'b' }
        Get-WiberMessage listed | Send-WiberMessage falsy -Key { $false } -Partition { 0 } -Headers { $_.HeaderList } -ErrorAction Stop
        Get-WiberMessage falsy | ForEach-Object { "$($_.Key) $($_.Headers.a)" } | Should -Be 'False ', 'False b'
    }

    It 'that returns no value for one object rejects only that one' {
        1..2 | Send-WiberMessage keyless -Key { if ($_ -eq 2) { 'k' } } -ErrorAction SilentlyContinue -ErrorVariable rejected
        $rejected.TargetObject | Should -Be 1
        (Receive-WiberMessage keyless).Payload | Should -Be 2
    }

    It 'that finds no column in an unsplit row names -Delimiter' {
        { 'Order;Customer', '1;ana' | ConvertFrom-Csv | Send-WiberMessage unsplit -Key { $_.Customer } } | Should -Throw '*Import-Csv -Delimiter*'
    }

    It 'that returns an empty key names its row' {
        'Order,Customer', '1,ana', '2,' | ConvertFrom-Csv | Send-WiberMessage keyless-rows -Key { $_.Customer } -ErrorVariable failed 2> $null
        "$failed" | Should -BeLike 'input 2 (@{Order=2; Customer=}): *returned no value*'
    }

    It 'is required for a field that names a property: <_>' -ForEach @(
        { $orders | Send-WiberMessage constant -Key Customer }
        { @{ Customer = 'ana' } | Send-WiberMessage constant -Id customer }
        { $orders | Send-WiberMessage constant -Sender Region }
        { $orders | Send-WiberMessage constant -Recipient Customer }
        { $orders | Invoke-WiberRequest constant -Key Customer }
        { $null = New-WiberQueue constant; $orders | Start-WiberJob constant -Key Customer }
    ) {
        $_ | Should -Throw '*names a property*{ $_.*'
        Get-WiberTopic constant* | Get-WiberMessage | Should -BeNullOrEmpty
    }

    It 'returns a constant that is also the name of a property' {
        $orders[0] | Send-WiberMessage quoted -Key { 'Customer' }
        Send-WiberMessage quoted $orders[0] -Key Customer
        'text' | Send-WiberMessage quoted -Key Length
        (Get-WiberMessage quoted).Key | Should -Be Customer, Customer, Length
    }

    It 'may read the file whose bytes are sent' {
        [byte[]] $bytes = 0, 255, 137, 13, 10
        $file = Join-Path $TestDrive 'picture.png'
        [IO.File]::WriteAllBytes($file, $bytes)
        Get-Item $file | Send-WiberMessage pictures -Payload { [IO.File]::ReadAllBytes($_) } -Id { $_.Name } -ContentType 'image/png'
        Send-WiberMessage pictures (Get-Content $file -AsByteStream)
        $read = Receive-WiberMessage pictures
        $read[0].Id, $read[0].ContentType | Should -Be 'picture.png', 'image/png'
        $read[0].Payload | Should -Be $bytes
        $read[1].Payload | Should -Be $bytes
    }

    It 'may be made by another command' {
        $script = [scriptblock]::Create('"k$_"') | Write-Output
        1..2 | Send-WiberMessage made -Key $script -Payload ('"p$_"' | ForEach-Object { [scriptblock]::Create($_) })
        $read = Receive-WiberMessage made
        $read.Key | Should -Be 'k1', 'k2'
        $read.Payload | Should -Be 'p1', 'p2'
    }

    It 'names the topic of each message' {
        $orders | Send-WiberMessage -Topic { "sales-$($_.Region)" }
        (Get-WiberTopic sales-*).Topic | Should -Be 'sales-eu', 'sales-us'
        Receive-WiberMessage sales-eu | Should -HaveCount 30
    }

    It 'names the cluster of each message' {
        $other = Start-WiberCluster -Ephemeral -Nodes 1 -Timeout 60 -PassThru
        try {
            [pscustomobject]@{ Place = $cluster.Config; Config = './nowhere.toml' } | Send-WiberMessage placed -Config { $_.Place }
            Get-WiberTopic placed* | Should -BeNullOrEmpty
            Receive-WiberMessage placed -Config $cluster.Config | Should -HaveCount 1
        }
        finally {
            Stop-WiberCluster -Config $other.Config -Force
            Connect-WiberCluster -Config $cluster.Config
        }
    }

    It 'changes a message on its way, and the rest of it stays' {
        @{ Total = 1 } | Send-WiberMessage origin -Key k -Id o1 -Headers @{ a = 'b' }
        Receive-WiberMessage origin | Send-WiberMessage changed -Payload { $_.Payload -replace 'Total', 'Sum' }
        $read = Receive-WiberMessage changed
        "$($read.Payload)" | Should -Be '{"Sum":1}'
        $read.ContentType | Should -Be 'application/json'
        $read.Key, $read.Headers.a | Should -Be 'k', 'b'
    }

    It 'that fails for an object refuses that one and no other' {
        $refused = $null
        1..3 | Send-WiberMessage divided -Key { 6 / ($_ - 2) } -ErrorAction SilentlyContinue -ErrorVariable refused
        $refused.TargetObject | Should -Contain 2
        $refused[-1].FullyQualifiedErrorId | Should -BeLike 'InvalidArgument,*'
        (Receive-WiberMessage divided).Payload | Should -Be '1', '3'
    }

    It 'is refused where there is no object for it: <_>' -ForEach @(
        { Send-WiberMessage none hello -Key { $_.Customer } }
        { Send-WiberMessage none { Get-Date } }
        { 1 | Get-WiberMessage none -Key { $_ } }
        { Receive-WiberMessage none -Sender { 'ana' } }
        { Receive-WiberMessage none -Group { 'g' } }
    ) {
        $_ | Should -Throw '*script block*'
        Get-WiberTopic none* | Should -BeNullOrEmpty
    }

    It 'sets where each group goes on' {
        1..3 | Send-WiberMessage replayed
        'again-a', 'again-b' | ForEach-Object { Receive-WiberMessage replayed -Group $_ | Out-Null }
        Get-WiberConsumerGroup again-* | Reset-WiberConsumerGroup -Topic { $_.Topics[0] } -To { if ($_.Group -eq 'again-a') { 0 } else { 1 } } -Confirm:$false
        (Get-WiberConsumerGroup again-*).Lag | Should -Be 3, 2
    }
}

Describe 'A payload that was given' {
    It 'is sent for each object that says something else of the message' {
        New-WiberTopic notice-a, notice-b | Out-Null
        Get-WiberTopic notice-* | Send-WiberMessage -InputObject 'maintenance at 5'
        'notice-a', 'notice-b' | ForEach-Object { (Receive-WiberMessage $_).Payload } | Should -Be (@('maintenance at 5') * 2)
    }

    It 'is refused where nothing of the pipeline would be sent' {
        { 1..3 | Send-WiberMessage ticks 'tick' -ErrorAction Stop } | Should -Throw '*pipeline object would be ignored*'
        Get-WiberTopic ticks* | Should -BeNullOrEmpty
    }

    It 'is the text that was typed, also where PowerShell sees a number: <Typed>' -ForEach @(
        @{ Typed = '0049301234' }, @{ Typed = '1.10' }, @{ Typed = '0x10' }, @{ Typed = '5GB' }
    ) {
        Invoke-Expression "Send-WiberMessage typed $Typed"
        (Get-WiberMessage typed -Last 1).Payload | Should -Be $Typed
    }
}

Describe 'An object' {
    It 'of data is sent whole, however deep' {
        $deep = @{ a = @{ b = @(@{ c = @{ d = [pscustomobject]@{ e = @{ f = 1 } } } }) } }
        Get-Warning { $deep | Send-WiberMessage deep } | Should -BeNullOrEmpty
        (Receive-WiberMessage deep -AsJson).Payload.a.b[0].c.d.e.f | Should -Be 1
    }

    It 'is rejected if it cannot be sent whole: <Expected>' -ForEach @(
        @{ Expected = '$_.Child.Parent refers to'; Object = { $p = [pscustomobject]@{ Child = @{} }; $p.Child.Parent = $p; $p } }
        @{ Expected = 'limit of 60 levels'; Object = { $deep = 1; 1..61 | ForEach-Object { $deep = @{ a = $deep } }; $deep } }
        @{ Expected = 'is a Process'; Object = { Get-Process -Id $PID } }
        @{ Expected = 'the name "1" twice'; Object = { @{ 1 = 'number' } + @{ '1' = 'text' } } }
        @{ Expected = 'has no properties'; Object = { @{ a = [object]::new() } } }
    ) {
        $null = New-WiberQueue partial
        foreach ($command in 'Send-WiberMessage', 'Start-WiberJob', 'Invoke-WiberRequest') {
            { & $command partial (& $Object) -ErrorAction Stop } | Should -Throw "*$Expected*Select-Object*"
        }
        Get-WiberMessage partial | Should -BeNullOrEmpty
    }

    It 'is rejected if it has more levels than -Depth allows' {
        { @{ a = @{ b = @{ c = 1 } } } | Send-WiberMessage cut -Depth 2 -ErrorAction Stop } | Should -Throw '*$_.a.b exceeds*'
    }

    It 'of a class arrives with all its levels, even if it has a ToString method' {
        $order = Invoke-Expression @'
class Place { [string] $City = 'Bern' }
class Client { [Place] $Place = [Place]::new() }
class Order { [float] $Total = 0.1; [Client[]] $Clients = [Client]::new(); [string] ToString() { return 'an order' } }
[Order]::new()
'@
        $order | Send-WiberMessage classes
        (Receive-WiberMessage classes).GetText() | Should -Be '{"Total":0.1,"Clients":[{"Place":{"City":"Bern"}}]}'
    }

    It 'is rejected if its content type is not JSON: <_>' -ForEach @(
        { Send-WiberMessage mistyped @(1, 2) -ContentType application/xml -ErrorAction Stop }
        { 1 | Send-WiberMessage mistyped -Payload { @{ a = $_ } } -ContentType text/csv -ErrorAction Stop }
        { [pscustomobject]@{ Payload = @{ a = 1 }; ContentType = 'text/xml' } | Send-WiberMessage mistyped -ErrorAction Stop }
        { New-WiberSchedule mistyped '@daily' mistyped @{ a = 1 } -ContentType text/xml -ErrorAction Stop }
    ) {
        $_ | Should -Throw '*would be sent as JSON, but its content type is*'
        Get-WiberTopic mistyped* | Should -BeNullOrEmpty
    }

    It 'that is text is rejected as JSON, even as a copy' {
        Send-WiberMessage prose 'not JSON'
        { Send-WiberMessage relabeled 'not JSON' -ContentType application/json -ErrorAction Stop } | Should -Throw '*JSON*'
        { Get-WiberMessage prose | Send-WiberMessage relabeled -ContentType application/json -ErrorAction Stop } | Should -Throw '*JSON*'
    }

    It 'with a text of its own is sent as that: <Name>' -ForEach @(
        @{ Name = 'a file'; Object = { Get-Item $TestDrive }; Text = { (Get-Item $TestDrive).FullName } }
        @{ Name = 'an address'; Object = { [ipaddress] '10.0.0.1' }; Text = { '10.0.0.1' } }
        @{ Name = 'an error'; Object = { try { throw 'no' } catch { $_ } }; Text = { 'no' } }
        @{ Name = 'XML'; Object = { [xml] '<a><b /></a>' }; Text = { '<a><b /></a>' } }
    ) {
        Get-Warning { & $Object | Send-WiberMessage texts } | Should -BeNullOrEmpty
        (Get-WiberMessage texts -Last 1).Payload | Should -Be (& $Text)
    }

    It 'with a Payload column is rejected if it would lose <Lost>' -ForEach @(
        @{ Lost = 'Customer, Total'; Row = [ordered]@{ Payload = 'x'; Key = 'k'; Customer = 'ana'; Total = 3 } }
        @{ Lost = 'Offset'; Row = [ordered]@{ Offset = 16; Payload = 'x' } }
        @{ Lost = 'Key1, Key2'; Row = [ordered]@{ Payload = 'x'; Key1 = 'a'; Key2 = 'b' } }
        @{ Lost = 'Key '; Row = [ordered]@{ Payload = 'x'; 'Key ' = 'a'; Key = 'b' } }
    ) {
        { [pscustomobject] $Row | Send-WiberMessage rest -ErrorAction Stop } | Should -Throw "*so $Lost would not be sent*-Payload { `$_ }*"
        [pscustomobject] $Row | Send-WiberMessage rest -Payload { $_ }
        (Get-WiberMessage rest -Last 1).GetText() | Should -Be ($Row | ConvertTo-Json -Compress)
    }

    It 'without a Payload column has no column for a field' {
        [pscustomobject]@{ Payload2 = 'x'; Headers = 'Accept: */*' } | Send-WiberMessage unsplit -ErrorAction Stop
        (Get-WiberMessage unsplit).GetText() | Should -Be '{"Payload2":"x","Headers":"Accept: */*"}'
        { [pscustomobject]@{ Payload = 'x'; Headers = 'Accept: */*' } | Send-WiberMessage unsplit -ErrorAction Stop } | Should -Throw '*Headers column*'
    }
}

Describe 'A message that was received' {
    BeforeAll {
        @{ a = @{ b = @{ c = 1 } } } | Send-WiberMessage source -Key k -Sender ana -Headers @{ h = 'v' } -ClientTimestamp '2026-01-31T12:00:00.123456Z'
        Send-WiberMessage source ([byte[]] (0, 255))
        $file = Join-Path $TestDrive 'messages.xml'
    }

    It 'comes back from <Name> as it was, and is sent on as it was' -ForEach @(
        @{ Name = 'a job'; Way = { Start-Job { Import-Module $using:modulePath; Receive-WiberMessage source -AsJson -Config $using:config } | Receive-Job -Wait -AutoRemoveJob } }
        @{ Name = 'a file'; Way = { Receive-WiberMessage source -AsJson | Export-Clixml $file; Import-Clixml $file } }
        @{ Name = 'a group and a file'; Way = { Receive-WiberMessage source -AsJson -Group g | Export-Clixml $file; Import-Clixml $file } }
        @{ Name = 'Select-Object'; Way = { Receive-WiberMessage source -AsJson | Select-Object * } }
    ) {
        if ($env:WIBER_WINE -and $Name -eq 'a job') {
            Set-ItResult -Skipped -Because 'the PowerShell host for Wine cannot run a job process'
        }

        $modulePath = Get-ModulePath
        $config = $cluster.Config
        $topic = "back-$($Name -replace '\W')"
        $back = & $Way
        $back | Should -HaveCount 2
        $back[0].Timestamp | Should -Be (Receive-WiberMessage source)[0].Timestamp
        $back[0].Payload.a.b.c | Should -Be 1
        Get-Warning { $back | Send-WiberMessage $topic } | Should -BeNullOrEmpty
        $read = Receive-WiberMessage $topic
        $read[0].GetText() | Should -Be '{"a":{"b":{"c":1}}}'
        $read[0].Key, $read[0].Sender, $read[0].Headers.h | Should -Be 'k', 'ana', 'v'
        $read[0].ClientTimestamp | Should -Be ([datetimeoffset] '2026-01-31T12:00:00.123456Z')
        $read[1].Payload | Should -Be 0, 255
    }

    It 'keeps what is no text, also on its way to another topic' {
        [byte[]] $any = 0, 1, 255
        Send-WiberMessage odd text -Key $any -Headers @{ a = $any; b = 'x' }
        Send-WiberMessage odd ([DBNull]::Value) -Key 007
        Receive-WiberMessage odd | Send-WiberMessage odd-copy
        Receive-WiberMessage odd | Select-Object * | Send-WiberMessage odd-selected
        foreach ($topic in 'odd', 'odd-copy', 'odd-selected') {
            $read = Receive-WiberMessage $topic
            $read[0].Key | Should -Be $any
            ($read[0].HeaderList | Where-Object Name -EQ a).Value | Should -Be $any
            $read[0].Headers.b | Should -Be 'x'
            $read[1].Key | Should -Be '007'
            $null -eq $read[1].Payload | Should -BeTrue
            (Get-WiberMessage $topic -Key $any).Payload | Should -Be 'text'
            (Get-WiberMessage $topic -Key 007).Preview | Should -Be '(null)'
        }
        Receive-WiberMessage odd | Out-String | Should -Match 'base64:AAH/.*text'
    }

    It 'and other objects are shown after Import-Clixml as before: <_>' -ForEach @(
        'Receive-WiberMessage source', 'Get-WiberNode', 'Get-WiberCluster', 'Get-WiberTopic', 'Get-WiberConsumerGroup', 'Get-WiberTime'
        'Get-WiberLog -Tail 3', 'Test-WiberCluster'
    ) {
        $live = Invoke-Expression $_
        $live | Export-Clixml $file

        # One at a time, because a table takes its column widths from the objects that arrive in its first 300 ms.
        $show = { $_ | Out-String -Width 200 }
        Import-Clixml $file | ForEach-Object $show | Should -Be ($live | ForEach-Object $show)
    }
}

Describe 'A changed message' {
    BeforeAll {
        $headers = [ordered]@{ token = 'secret'; raw = [byte[]] 255 }
        Send-WiberMessage private '{ "card": { "pins": ["secret", 1.10] } }' -ContentType application/json -Id p1 -Headers $headers
    }

    It 'is sent as shown, with a new ID, after <_>' -ForEach @(
        { $_.Payload.card.pins[0] = 'x'; $_.Headers['token'] = 'x' }
        { $_.Payload.psobject.Properties.Remove('card'); $null = $_.Headers.Remove('token') }
        { $_.Payload = '"x"'; $_.Headers.Clear() }
        { $_ | Add-Member -Force -NotePropertyMembers @{ Payload = @{ a = 1 }; Headers = @{ b = 2 } } }
    ) {
        $live = Get-WiberMessage private -AsJson
        $row = Get-WiberMessage private -AsJson | Select-Object *
        $live, $row | ForEach-Object $_
        $revived = [Management.Automation.PSSerializer]::Deserialize([Management.Automation.PSSerializer]::Serialize($live))
        ($live, $row, $revived | Send-WiberMessage public -PassThru).Id | Should -Not -Contain p1
        "$live $($live.Preview)" | Should -Not -Match secret
        $copies = Get-WiberMessage public -Last 3
        "$($copies.Payload) $($copies.HeaderList)" | Should -Not -Match secret
        $copies.HeaderList.Name -eq 'raw' | Should -HaveCount 3
    }

    It 'is rejected if another property still has the original data: <_>' -ForEach @(
        { $_ | Select-Object * -ExcludeProperty Headers }
        { $_ | ConvertTo-Csv | ConvertFrom-Csv | Select-Object * -ExcludeProperty Headers }
        { $_ | Select-Object * -ExcludeProperty Payload }
        { $row = $_ | Select-Object *; $row.Value = 'x'; $row }
    ) {
        $row = Get-WiberMessage private | ForEach-Object $_
        { $row | Send-WiberMessage leaked -ErrorAction Stop } | Should -Throw '*exclude*'
    }

    It 'does not get its original headers back from a JSON export' {
        Send-WiberMessage dumped text -Headers @{ token = 'secret'; at = '2026-01-31T12:00:00Z' }
        $row = Get-WiberMessage dumped | ConvertTo-Json -Depth 5 | ConvertFrom-Json
        $row | Send-WiberMessage loaded -ErrorAction Stop
        $row.Headers.token = 'x'
        { $row | Send-WiberMessage loaded -ErrorAction Stop } | Should -Throw '*Headers and HeaderList differ*'
        $row | Select-Object * -ExcludeProperty HeaderList, Id | Send-WiberMessage loaded
        (Get-WiberMessage loaded).Headers.token | Should -Be 'secret', 'x'
    }

    It 'is sent as shown by every cmdlet that takes a message' {
        New-WiberTopic replies | Out-Null
        $address = @{ 'reply-to' = 'replies'; 'correlation-id' = 1 }
        Send-WiberMessage asked secret -Headers $address
        New-PlainQueue asked, asked-again
        Register-WiberHandler asked-again { Send-WiberReply 1 } | Out-Null
        Register-WiberHandler asked { throw 'no' } -Attempts 1 | Wait-WiberConsumerGroup -Timeout 2m -ErrorAction Stop
        Unregister-WiberHandler asked
        $letter = Get-WiberDeadLetter asked.dead
        $letter.Payload = 'x'
        $calls = @{
            'Send-WiberMessage' = { (Send-WiberMessage forwarded $letter -PassThru).Topic }
            'Send-WiberReply' = { (Send-WiberReply $letter -To $letter -PassThru).Topic }
            'Invoke-WiberRequest' = { $null = Invoke-WiberRequest asked-again $letter -TimeoutSeconds 60; 'asked-again' }
            'Restore-WiberDeadLetter' = { ($letter | Restore-WiberDeadLetter -PassThru).Topic }
        }

        # Start-WiberJob sends the whole object.
        $cmdlets = Get-Command -Module Wiber | Where-Object Name -NE Start-WiberJob
        foreach ($cmdlet in $cmdlets | Where-Object { $_.Parameters.InputObject.ParameterType.Name -in 'Object', 'WiberMessage[]' }) {
            $calls.Keys | Should -Contain $cmdlet.Name
            $topic = & $calls[$cmdlet.Name]
            $position = $cmdlet.Name -eq 'Restore-WiberDeadLetter' ? @{ Offset = 1 } : @{ Last = 1 }
            (Get-WiberMessage $topic @position).Payload | Should -Be x -Because $cmdlet
        }

        Unregister-WiberHandler asked-again
    }

    It 'gets a new ID from every parameter that changes it' {
        $changes = @{
            InputObject = { '1' }; Key = 'k'; Sender = 's'; Recipient = 'r'; Headers = @{ a = 1 }; ClientTimestamp = '1h'
            ContentType = 'text/plain'; Delay = '1h'; At = [datetime]::Now.AddHours(1)
        }
        $others = -split 'Topic PipelineObject Id AsJson Depth Partition ExpectedOffset KeepFirst Acks PassThru Config RequestTimeout Timeout Token WhatIf Confirm'
        $message = Get-WiberMessage private
        $exported = $message | ConvertTo-Csv | ConvertFrom-Csv
        foreach ($name in (Get-Command Send-WiberMessage).Parameters.Keys) {
            if ($name -notin $others -and $name -notin [Management.Automation.PSCmdlet]::CommonParameters) {
                $changes.Keys | Should -Contain $name
                $change = @{ $name = $changes[$name] }
                ($message, $exported | Send-WiberMessage varied @change -PassThru).Id -notlike '*p1*' | Should -HaveCount 2 -Because $name
            }
        }
    }

    It 'differs from an unchanged copy, which keeps its bytes and is counted as a duplicate' {
        $message = Get-WiberMessage private -AsJson
        $copies = $message, ($message | Select-Object *), ($message | ConvertTo-Csv | ConvertFrom-Csv)
        $copies[2].Payload = '"edited"'
        { $copies | Send-WiberMessage verbatim -ErrorAction Stop } | Should -Throw '1 message is not stored*'
        (Get-WiberMessage verbatim).GetText() | Should -BeExactly $message.GetText()
        { $message | Send-WiberMessage verbatim -Payload { 1 } -Id { $_.Id } -ErrorAction Stop } | Should -Throw '*"p1" belongs to * another payload*'
        Get-WiberMessage verbatim | Should -HaveCount 1
    }
}

Describe 'A value' {
    It 'that is a Boolean comes back as one, also through a CSV file' {
        $false, $true, 'False' | Send-WiberMessage flags
        Get-WiberMessage flags | ConvertTo-Csv | ConvertFrom-Csv | Send-WiberMessage flags-copy
        foreach ($read in (Get-WiberMessage flags), (Get-WiberMessage flags-copy)) {
            ConvertTo-Json $read.Payload -Compress | Should -BeExactly '[false,true,"False"]'
        }
    }

    It 'that is a time keeps its milliseconds in every field and filter' {
        $times = [datetime] '2026-01-31T12:00:00.001', [datetime] '2026-01-31T12:00:00.002'
        $times | Send-WiberMessage ticked -Id { $_ } -Key { $_ } -Sender { $_ } -Recipient { $_ } -Headers { @{ at = $_ } }
        foreach ($name in 'Id', 'Key', 'Sender', 'Recipient', 'Text', 'Headers') {
            $filter = @{ $name = $name -eq 'Headers' ? @{ at = $times[1] } : $times[1] }
            (Get-WiberMessage ticked @filter).Offset | Should -Be 1 -Because $name
        }
    }
}

Describe 'A table of a file' {
    BeforeAll {
        $file = Join-Path $TestDrive 'rows.csv'
        $rows = 'Key,Content-Type,Client Timestamp,Payload ', 'k1,text/csv,2026-01-31T12:00:00Z,Grüße', ',,,', 'k2,,,again'
    }

    It 'is understood with names as people write them, and without its empty lines' {
        Set-Content $file $rows
        Import-Csv $file | Send-WiberMessage spelled -Id { $_.Key } -ErrorAction Stop
        $read = Receive-WiberMessage spelled
        $read.Payload | Should -Be 'Grüße', 'again'
        $read[0].ContentType | Should -Be 'text/csv'
        $read[0].ClientTimestamp.Day | Should -Be 31
    }

    It 'that Windows PowerShell wrote in <Encoding> is read' -ForEach @{ Encoding = 'unicode' }, @{ Encoding = 'utf8BOM' }, @{ Encoding = 'bigendianunicode' } {
        Set-Content $file $rows -Encoding $Encoding
        Import-Csv $file | Send-WiberMessage "from-$Encoding" -WarningAction Ignore
        (Receive-WiberMessage "from-$Encoding")[0].Payload | Should -Be 'Grüße'
    }

    It 'in a code page is rejected, with the way to read it' {
        Set-Content $file 'Grüße' -Encoding ([Text.Encoding]::Latin1)
        { Get-Content $file | Send-WiberMessage pages -ErrorAction Stop } | Should -Throw '*-Encoding ansi*'
        Get-Warning { Get-Content $file -Encoding ([Text.Encoding]::Latin1) | Send-WiberMessage pages } | Should -BeNullOrEmpty
        Get-Content $file | Send-WiberMessage pages -Payload { $_ }
        (Get-WiberMessage pages).Payload | Should -Be 'Grüße', "Gr`u{FFFD}`u{FFFD}e"
    }

    It 'with another sign between its columns is not sent as if it had one' {
        Set-Content $file ($rows -replace ',', ';')
        { Import-Csv $file | Send-WiberMessage columns } | Should -Throw '*not split into columns*'
        Get-WiberTopic columns* | Should -BeNullOrEmpty
        Import-Csv $file -Delimiter ';' | Send-WiberMessage columns -WarningAction Ignore
        (Receive-WiberMessage columns)[0].Payload | Should -Be 'Grüße'
    }

    It 'with a title above its header is rejected' {
        { 'Orders of May', 'Name,Total', 'ana,3' | ConvertFrom-Csv | Send-WiberMessage titled } | Should -Throw '*not split into columns*-Skip 1*'
    }

    It 'that Export-Csv made of messages is sent again' {
        'a', 'b' | Send-WiberMessage exported -Key k
        Receive-WiberMessage exported | Export-Csv $file
        Import-Csv $file | Send-WiberMessage imported -WarningAction Ignore
        (Receive-WiberMessage imported).Payload | Should -Be 'a', 'b'
    }

    It 'keeps a tombstone through Export-Csv and Import-Csv' {
        Send-WiberMessage buried ([DBNull]::Value) -Key deleted
        Send-WiberMessage buried '' -Key empty
        Send-WiberMessage buried '(null)' -Key text
        Get-WiberMessage buried | Export-Csv $file
        Import-Csv $file | Send-WiberMessage buried-copy
        Get-WiberMessage buried-copy | ForEach-Object { $_.Payload ?? 'tombstone' } | Should -Be 'tombstone', '', '(null)'
    }

    It 'keeps the headers of messages through Export-Csv and Import-Csv' {
        Send-WiberMessage headed 'text' -Headers ([ordered]@{ source = 'wéb, "1"'; Empty = '' })
        $list = @{ Name = 'a'; Value = [byte[]] (0, 255) }, @{ Name = 'a'; Value = 'x' }, @{ Name = 'b'; Value = $null }
        Send-WiberMessage headed 'list' -Headers ($list | ForEach-Object { [pscustomobject] $_ })
        Send-WiberMessage headed 'none'
        $original = Receive-WiberMessage headed
        $original | Export-Csv $file
        $saved = Import-Csv $file
        $saved[0].Headers | Should -BeExactly '{"source":"wéb, \"1\"","Empty":""}'

        Get-Warning { $saved | Send-WiberMessage headed-copy } | Should -BeNullOrEmpty
        $copies = Receive-WiberMessage headed-copy
        $copies | ForEach-Object { $_.HeaderList -join '|' } | Should -Be 'source=wéb, "1"|Empty=', 'a=base64:AP8=|a=x|b=(null)', ''

        $original[0] | Select-Object Headers, Payload | ConvertTo-Csv | ConvertFrom-Csv | Send-WiberMessage headed-selected
        (Receive-WiberMessage headed-selected).Headers.source | Should -Be 'wéb, "1"'

        $saved[0].Headers = '{"source":"edited"}'
        { $saved[0] | Send-WiberMessage headed-edited -ErrorAction Stop } | Should -Throw '*Headers and HeaderList differ*'
        $saved[0].HeaderList = '[{"name":'
        { $saved[0] | Send-WiberMessage headed-edited -ErrorAction Stop } | Should -Throw '*HeaderList column is invalid*'
        $saved[0].HeaderList = ''
        $saved[0] | Send-WiberMessage headed-edited
        (Receive-WiberMessage headed-edited).Headers.source | Should -Be 'edited'
    }

    It 'is rejected where Export-Csv lost the bytes of a <_>' -ForEach 'Key', 'Payload' {
        $parts = @{ Key = 'k'; Payload = 'p' }
        $parts[$_] = [byte[]] (0, 255)
        $row = [pscustomobject] $parts | ConvertTo-Csv | ConvertFrom-Csv
        { $row | Send-WiberMessage lost-bytes -ErrorAction Stop } | Should -Throw "*the $_ column*cannot save bytes*"
    }

    It 'with CR line ends is split' {
        Set-Content $file "Key,Payload`rk1,a`rk2,b`r" -NoNewline
        Import-Csv $file | Send-WiberMessage returns
        Get-Content $file | Send-WiberMessage returns
        (Receive-WiberMessage returns).Payload | Should -Be 'a', 'b', 'Key,Payload', 'k1,a', 'k2,b'
    }

    It 'says how topics are made and changed' {
        'Topic,Partitions,Retention,Acks', 'sheet-a,3,7d,leader', 'sheet-b,,,' | ConvertFrom-Csv | New-WiberTopic | Out-Null
        $made = Get-WiberTopic sheet-*
        $made.PartitionCount | Should -Be 3, 1
        $made[0].Retention.TotalDays | Should -Be 7
        $made[0].Acks | Should -Be 'Leader'
        ('Topic,Partitions', 'sheet-b,2' | ConvertFrom-Csv | Set-WiberTopic -PassThru).PartitionCount | Should -Be 2
        { 'Topic,Partitions', 'sheet-c,many' | ConvertFrom-Csv | New-WiberTopic -ErrorAction Stop } | Should -Throw '*"many"*'
    }
}

Describe 'Data that an object hides' {
    It 'is sent for tables and XML, at any depth' {
        $set = [Data.DataSet]::new()
        $table = $set.Tables.Add('t')
        $null = $table.Columns.Add('n', [int]), $table.Rows.Add(1), $table.Rows.Add(2)
        $rows = '[{"n":1},{"n":2}]'
        Send-WiberMessage hidden $table
        Send-WiberMessage hidden @{ a = $set }
        Send-WiberMessage hidden @{ a = $table.DefaultView, $table.CreateDataReader() }
        Send-WiberMessage hidden @{ a = [xml] '<b>1</b>', [Xml.Linq.XElement]::Parse('<c>2</c>') }
        (Get-WiberMessage hidden).GetText() | Should -Be $rows, "{`"a`":{`"t`":$rows}}", "{`"a`":[$rows,$rows]}", '{"a":["<b>1</b>","<c>2</c>"]}'
    }

    It 'is rejected for secrets, in any field' {
        $secure = ConvertTo-SecureString x -AsPlainText
        $credential = [pscredential]::new('ana', $secure)
        foreach ($secret in $secure, $credential, $credential.GetNetworkCredential()) {
            foreach ($fields in @{ Payload = $secret }, @{ Payload = @{ a = @(@{ b = $secret }) } }, @{ Payload = 1; Key = $secret },
                @{ Payload = 1; Headers = @{ a = $secret } }) {
                { Send-WiberMessage secrets @fields -ErrorAction Stop } | Should -Throw '*stored as plain text*'
            }
        }
    }

    It 'is rejected if its -Id belongs to another payload' {
        'a', 'a' | Send-WiberMessage collided -Id { 'same' } 3>&1 | Should -BeNullOrEmpty
        'a1', 'a2', 'b1' | Send-WiberMessage collided -Id { $_[0] } -ErrorAction SilentlyContinue -ErrorVariable failed
        $failed.TargetObject | Should -Be a2
        { Send-WiberMessage collided c -Id a -ErrorAction Stop } | Should -Throw -ErrorId 'IdConflict,*'
        (Send-WiberMessage collided c -Id a -KeepFirst -PassThru 3>&1).PayloadDiffers | Should -BeTrue
        (Get-WiberMessage collided).Payload | Should -Be a, a1, b1
    }
}
