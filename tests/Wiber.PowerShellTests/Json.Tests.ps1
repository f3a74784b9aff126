# Declared JSON is an object in every reader, and its string form is its JSON text.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1

    # Stores JSON texts in a new topic, and returns their messages.
    function Get-JsonMessage {
        param([string[]] $Json)
        $topic = "t$(New-Guid)"
        $Json | Send-WiberMessage $topic -ContentType application/json -ErrorAction Stop
        Get-WiberMessage $topic
    }

    # Returns the texts that are stored for the piped objects.
    function Get-Copy {
        $topic = "t$(New-Guid)"
        $input | Send-WiberMessage $topic -ErrorAction Stop
        (Get-WiberMessage $topic).GetText()
    }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'Declared JSON' {
    AfterEach {
        Get-WiberHandler | Unregister-WiberHandler
    }

    It 'is an object in <_>' -ForEach @(
        { Receive-WiberMessage $topic | ForEach-Object { $_.Payload.Customer } }
        { Get-WiberMessage $topic | ForEach-Object { $_.Payload.Customer } }
        { Receive-WiberMessage $topic -Group "g$topic" | ForEach-Object { $_.Payload.Customer } }
        { Receive-WiberMessage $topic -Queue "q$topic" -MaxMessages 2 -Timeout 60 | ForEach-Object { $_.Payload.Customer } }
    ) {
        $topic = "t$(New-Guid)"
        Send-WiberMessage $topic @{ Customer = 'ana' }
        Send-WiberMessage $topic '{"Customer":"ben"}' -Headers @{ 'content-type' = 'application/json' }
        (& $_) | Should -Be ana, ben
    }

    It 'is an object in a handler with -<_>, and in its dead letter' -Tag Isolated -ForEach 'Group', 'Queue' {
        $topic = "t$(New-Guid)"
        $member = @{ $_ = $topic }
        Send-WiberMessage $topic @{ Customer = 'ana' }
        Register-WiberHandler $topic { throw "for $($_.Payload.Customer) in $($_.Payload)" } @member -Attempts 1 |
            Wait-WiberConsumerGroup -Timeout 2m
        $letter = Get-WiberDeadLetter "$topic.dead"
        $letter.Reason | Should -BeLike '*for ana in {"Customer":"ana"}*'
        $letter.Payload.Customer | Should -Be ana
    }

    It 'is an object in a request and its reply' {
        $null = Register-WiberHandler prices { Send-WiberReply @{ Total = 3 * $_.Payload.Amount } } -Group clerks
        (Invoke-WiberRequest prices @{ Amount = 2 } -Timeout 60).Payload.Total | Should -Be 6
    }

    It 'is its text as a string: <_>' -ForEach '{ "a": "\u00eb", "b": [1.10, {"c": null}] }', '{}', '{"": 1}', '{"t": 7, "T": 900}', '{"ToString": 1}' {
        $json = $_
        $message = Get-JsonMessage $json
        $file = Join-Path $TestDrive payload.json
        $message.Payload | Set-Content $file
        $texts = "$($message.Payload)", [string] $message.Payload, $message.Payload.ToString(), ('{0}' -f $message.Payload),
            ($message.Payload -replace '^'), (Get-Content $file), ($message | ConvertTo-Csv | ConvertFrom-Csv).Payload
        $texts | Should -BeExactly (@($json) * 7)
        $message.Payload -match '^\{' | Should -BeTrue
        $json -eq $message.Payload | Should -BeTrue
        $message.Payload | ConvertFrom-Json -AsHashtable | Should -BeOfType hashtable
        ($message | Out-String -Width 200).Contains($json) | Should -BeTrue
        { $message, $message.Payload | Format-List | Out-String -ErrorAction Stop } | Should -Not -Throw
    }

    It 'has the edits of a script in its text, and a copy has its own' {
        $payload = (Get-JsonMessage '{ "a": { "b": 1 } }').Payload
        $copy = $payload.psobject.Copy()
        $copy.a = 3
        $payload.a.b = 2
        "$payload $($payload.a) $copy" | Should -BeExactly '{"a":{"b":2}} {"b":2} {"a":3}'
    }

    It 'is an array or a value, if the JSON is one' {
        $list, $one, $text, $number, $nothing = Get-JsonMessage '[{"a":1}, {"a":2}]', '[7]', '"text"', '19.99', 'null'
        $list.Payload.a | Should -Be 1, 2
        ($list.Payload | ConvertFrom-Json).a | Should -Be 1, 2
        $list.Payload.ToString() | Should -BeExactly '[{"a":1}, {"a":2}]'
        $one.Payload -is [array] | Should -BeTrue
        $text.Payload | Should -BeExactly text
        $number.Payload | Should -BeOfType decimal
        $null -eq $nothing.Payload | Should -BeTrue
    }

    It 'keeps its bytes through <_>' -ForEach @(
        { $_ }
        { $null = $_.Payload; $_ }
        { $_ | Select-Object * }
        { $_ | ConvertTo-Csv | ConvertFrom-Csv }
        { [Management.Automation.PSSerializer]::Deserialize([Management.Automation.PSSerializer]::Serialize($_)) }
    ) {
        $texts = '{ "a": 1.10 }', '[1, "b"]', '[]', '"123"', '"True"', '""', '7', 'false', 'null', '{"t":7,"T":900}', '{"a":1,"a":2}'
        Get-JsonMessage $texts | ForEach-Object $_ | Get-Copy | Should -BeExactly $texts
    }

    It 'keeps its other values if one is edited' {
        $values = '"t":7,"T":900,"":[9007199254740993,123456789012345678901234567890123,12345678901234567.89,1.10,1e999,' +
            '0.12345678901234567890123456789012345,1e-400]'
        $message = Get-JsonMessage "{$values,`"note`":`"new`"}"
        $message.Payload.t, $message.Payload.T, $message.Payload.NOTE | Should -Be 7, 900, new
        $message.Payload.Note = 'seen'
        $message | Get-Copy | Should -BeExactly "{$values,`"note`":`"seen`"}"
    }

    It 'fails when a script reads a property of <_>' -ForEach '{"a":', '{"a":1,"a":2}', '{"a":"\ud800"}' {
        $topic = "t$(New-Guid)"
        Send-WiberMessage $topic $_ -Headers @{ 'content-type' = 'application/json' }
        $message = Get-WiberMessage $topic
        { $message.Payload.a } | Should -Throw '*cannot be read as JSON*GetText()*'
        { $message.Payload['a'] } | Should -Throw '*cannot be read as JSON*'
        "$($message.Payload)", ($message | Get-Copy) | Should -BeExactly $_, $_
        ($message | Format-List | Out-String).Contains($_) | Should -BeTrue
    }

    It 'is the payload of a job, but its message is not' {
        $null = New-WiberQueue forwarded
        $message = Get-JsonMessage '{"a":1}'
        { $message | Start-WiberJob forwarded -ErrorAction Stop } | Should -Throw '*ForEach-Object Payload*'
        ($message | ForEach-Object Payload | Start-WiberJob forwarded).Preview | Should -Be '{"a":1}'
    }
}

Describe 'Text' {
    It 'is a string, unless -AsJson declares it as JSON' {
        '{"a":1}', 'prose' | Send-WiberMessage undeclared
        (Get-WiberMessage undeclared).Payload | Should -BeOfType string
        $json, $prose = Get-WiberMessage undeclared -AsJson
        $json.Payload.a | Should -Be 1
        [Management.Automation.PSSerializer]::Deserialize([Management.Automation.PSSerializer]::Serialize($json)).Payload.a | Should -Be 1
        { $prose.Payload.a } | Should -Throw '*cannot be read as JSON*'
    }
}
