# JSON is an object in every reader, and its string form is its JSON text.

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
        { Receive-WiberMessage $topic -Group "g$topic" -AtMostOnce | ForEach-Object { $_.Payload.Customer } }
        { New-PlainQueue "q$topic" $topic; Receive-WiberMessage $topic -Queue "q$topic" -MaxMessages 2 -Timeout 60 -ManualCommit | ForEach-Object { $_.Payload.Customer } }
    ) {
        $topic = "t$(New-Guid)"
        Send-WiberMessage $topic @{ Customer = 'ana' }
        Send-WiberMessage $topic '{"Customer":"ben"}' -Headers @{ 'content-type' = 'application/json' }
        (& $_) | Should -Be ana, ben
    }

    It 'is an object in a handler of a <_>, and in its dead letter' -Tag Isolated -ForEach 'Group', 'Queue' {
        $topic = "t$(New-Guid)"
        $member = $_ -eq 'Group' ? @{ Group = $topic } : @{ }
        if ($_ -eq 'Queue') { New-PlainQueue $topic }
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
            ($message.Payload -replace '^'), (Get-Content $file), ($message | ConvertTo-Csv | ConvertFrom-Csv).Payload,
            (& { [CmdletBinding()] param([string] $Text) $Text } $message.Payload)
        $texts | Should -BeExactly (@($json) * 8)
        $message.Payload -match '^\{' | Should -BeTrue
        $json -eq $message.Payload | Should -BeTrue
        $message.Payload | ConvertFrom-Json -AsHashtable | Should -BeOfType hashtable
        ($message | Out-String -Width 200).Contains($json) | Should -BeTrue
        { $message, $message.Payload | Format-List | Out-String -ErrorAction Stop } | Should -Not -Throw
    }

    It 'is whole in a file, a program and a cmdlet that unwraps it' {
        $json = "{ `"a`": { `"b`": [1, 2, 3, 4, 5] },  `"c`": `"$('word ' * 100)`" }"
        $payload = (Get-JsonMessage $json).Payload
        $payload > TestDrive:/redirected.json
        (Get-Content TestDrive:/redirected.json -Raw).Trim() | Should -BeExactly $json
        if (-not $IsWindows) { "$($payload | /bin/cat)".Trim() | Should -BeExactly $json }
        [Text.Encoding]::UTF8.GetString([Text.Encoding]::UTF8.GetBytes($payload)) | Should -BeExactly $json

        $null = New-WiberTopic posted
        $uri = "$("$((Get-WiberNode).Uri)".TrimEnd('/'))/v1/topics/posted/messages"
        $null = Invoke-RestMethod $uri -Method Post -ContentType application/json -Body (Get-JsonMessage '{"payload":"hi"}').Payload
        (Get-WiberMessage posted).Payload | Should -Be hi

        (Get-JsonMessage "[$json, $json]").Payload > TestDrive:/items.json
        (Get-Content TestDrive:/items.json | Where-Object { $_ } | ConvertFrom-Json).c | ForEach-Object Length | Should -Be 500, 500
    }

    It 'has only its own properties, like a custom object' {
        $payload = (Get-JsonMessage '{ "Name": "ana", "Total": 2 }').Payload
        $payload | ConvertTo-Json -Compress | Should -BeExactly '{"Name":"ana","Total":2}'
        $payload | Select-Object * | ConvertTo-Json -Compress | Should -BeExactly '{"Name":"ana","Total":2}'
        $payload | ConvertTo-Csv | Should -Be '"Name","Total"', '"ana","2"'
        $payload | Format-Table Total | Out-String | Should -Not -Match ana
        $payload | & { param([Parameter(ValueFromPipelineByPropertyName)] [int] $Total) process { $Total } } | Should -Be 2
        (Invoke-Expression 'class Bill { [string] $Name; [int] $Total }; [Bill] $payload').Total | Should -Be 2
        [Management.Automation.PSSerializer]::Deserialize([Management.Automation.PSSerializer]::Serialize($payload)).Total | Should -Be 2
        $payload | Add-Member Paid $true
        $payload | Get-Copy | Should -BeExactly '{"Name":"ana","Total":2,"Paid":true}'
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

    It 'is its text where PowerShell lets an array decide, and otherwise the JSON of its objects and arrays: <Json>' -ForEach @(
        @{ Json = '[{"a":[1]}, {"t":7,"T":900}]'; Items = '{"a":[1]} {"t":7,"T":900}' }
        @{ Json = '[[1,2], [[3],{"a":1}]]'; Items = '[1,2] [[3],{"a":1}]' }
    ) {
        $message = Get-JsonMessage $Json
        $payload = $message.Payload
        $payload.ToString(), ($message | ConvertTo-Csv | ConvertFrom-Csv).Payload | Should -BeExactly $Json, $Json
        "$payload", [string] $payload | Should -BeExactly $Items, $Items
        $payload.GetType() | Should -Be ([object[]])
        $payload | Set-Content TestDrive:/piped.json
        Set-Content TestDrive:/passed.json $payload
        foreach ($line in Get-Content TestDrive:/piped.json, TestDrive:/passed.json) {
            Test-Json $line | Should -BeTrue -Because $line
        }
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

Describe 'An object as JSON' {
    It 'has the added properties of a row or a hashtable' {
        $table = [Data.DataTable]::new()
        $null = $table.Columns.Add('n', [int])
        $table.Rows.Add(1), @{ n = 1 } | Add-Member Note x -PassThru | Get-Copy | Should -BeExactly (@('{"n":1,"Note":"x"}') * 2)
    }

    It 'has every property of an object that <Name>' -ForEach @(
        @{ Name = 'was deserialized'; Expected = '{"N":2,"X":1,"Y":0}'; Create = {
                $point = [Collections.Generic.KeyValuePair[int, int]]::new(1, 0) | Add-Member N 2 -PassThru
                [Management.Automation.PSSerializer]::Deserialize(
                    [Management.Automation.PSSerializer]::Serialize($point).Replace('"Key"', '"X"').Replace('"Value"', '"Y"'))
            }
        }
        @{ Name = 'has type data'; Expected = '{"N":2,"Twice":4}'; Create = {
                Update-TypeData -TypeName Doubled -MemberType ScriptProperty -MemberName Twice -Value { 2 * $this.N } -Force
                [pscustomobject]@{ PSTypeName = 'Doubled'; N = 2 }
            }
        }
        @{ Name = 'was changed after it was sent'; Expected = '{"N":2,"Late":3}'; Create = {
                $row = [pscustomobject]@{ N = 2 }
                $row | Send-WiberMessage earlier
                $row | Add-Member Late 3 -PassThru
            }
        }
    ) {
        $topic = "whole-$([guid]::NewGuid())"
        & $Create | Send-WiberMessage $topic
        (Receive-WiberMessage $topic).GetText() | Should -BeExactly $Expected
    }

    It 'has a property that the script block of another field has added' {
        [pscustomobject]@{ N = 2 } | Send-WiberMessage tagged -Key { $_ | Add-Member Tag 1; 'k' }
        (Receive-WiberMessage tagged).GetText() | Should -BeExactly '{"N":2,"Tag":1}'
    }

    It 'is whole after the previous object of its pipeline was rejected halfway' {
        $shared = [pscustomobject]@{ N = 1; Secret = [securestring]::new() }
        & { [pscustomobject]@{ A = @($shared) }; $shared.Secret = 0; [pscustomobject]@{ B = $shared } } |
            Send-WiberMessage halfway -ErrorAction SilentlyContinue
        (Receive-WiberMessage halfway).GetText() | Should -BeExactly '{"B":{"N":1,"Secret":0}}'
    }

    It 'is the value of a JsonElement or a JsonNode' {
        $json = '{"a":[1]}'
        @{ b = [Text.Json.JsonDocument]::Parse($json).RootElement }, @{ b = [Text.Json.Nodes.JsonNode]::Parse($json) } | Get-Copy |
            Should -BeExactly (@("{`"b`":$json}") * 2)
    }

    It 'is rejected if it would lose data: <Object>' -ForEach @(
        @{ Expected = 'Note was added to a String'; Object = { 'text' | Add-Member Note x -PassThru } }
        @{ Expected = 'Note was added to a String'; Object = { @{ a = 'text' | Add-Member Note x -PassThru } } }
        @{ Expected = 'Note would not be sent'; Object = { Get-JsonMessage '{}' | Add-Member Note x -PassThru } }
        @{ Expected = 'Topic would not be sent'; Object = { [pscustomobject]@{ Topic = 'sensors/a'; Payload = 'x' } } }
        @{ Expected = 'is a NameValueCollection'; Object = { @{ a = [Collections.Specialized.NameValueCollection]::new() } } }
        @{ Expected = 'not a simple list'; Object = { @{ a = [int[,]]::new(2, 2) } } }
    ) {
        { & $Object | Get-Copy } | Should -Throw "*$Expected*"
    }

    It 'is not rejected for the properties that PowerShell adds' {
        Set-Content TestDrive:/lines.txt line
        (Get-Content TestDrive:/lines.txt), (Get-Date), (Get-Item TestDrive:/lines.txt), (Start-Job { 'x' } | Receive-Job -Wait -AutoRemoveJob) |
            Get-Copy | Should -HaveCount 4
    }

    It 'is a list of one item, if a script block returns it after a comma' {
        @{ Lines = @(@{ a = 1 }) } | Send-WiberMessage single -Payload { , $_.Lines }
        (Get-WiberMessage single).GetText() | Should -BeExactly '[{"a":1}]'
    }
}

Describe 'Text' {
    It 'that is a JSON object has its values in <_>' -ForEach @(
        { Receive-WiberMessage $topic -Group $topic -AtMostOnce | ForEach-Object { $_.Payload.a.b } }
        { Receive-WiberMessage $topic -Group $topic -AtMostOnce | ForEach-Object { $payload = $_.Payload; $payload.A.b } }
        { function Get-B([object] $Payload) { $Payload.a.b }; Receive-WiberMessage $topic -Group $topic -AtMostOnce | ForEach-Object { Get-B $_.Payload } }
        { Receive-WiberMessage $topic -Group $topic -ManualCommit | ForEach-Object { $_.Payload.count; $_.Commit() } }
        { Receive-WiberMessage $topic -Group $topic -AtMostOnce | ForEach-Object -Parallel { $_.Payload.a.b } }
        { Receive-WiberMessage $topic -Group $topic -AtMostOnce | ForEach-Object { ($_.Payload | ConvertFrom-Json).a.b } }
        { (Get-WiberMessage $topic | ForEach-Object Payload | Select-Object count | ConvertTo-Csv | ConvertFrom-Csv).psobject.Properties['count'].Value }
        { (Get-WiberMessage $topic).Payload | Where-Object count -EQ 7 | ForEach-Object a | ForEach-Object b }
    ) {
        $topic = "t$(New-Guid)"
        Send-WiberMessage $topic '{"a":{"b":7},"count":7}'
        (& $_) | Should -Be 7
    }

    It 'that is a JSON object has its values in a handler' {
        $null = New-WiberQueue undeclared-jobs -Attempts 1
        $handler = Register-WiberHandler undeclared-jobs { $payload = $_.Payload; $payload.a } -KeepOutput
        '{"a":7}' | Start-WiberJob undeclared-jobs | Wait-WiberJob -Timeout 60 | Receive-WiberJob | Should -Be 7
        $handler | Unregister-WiberHandler
    }

    It 'that is a JSON object has the arguments of a script file' -Tag InProcess {
        Set-Content TestDrive:/echo.ps1 'param([int] $A) $A'
        $null = New-WiberQueue undeclared-files -Attempts 1
        $handler = Register-WiberHandler undeclared-files -FilePath "$TestDrive/echo.ps1" -InProcess -KeepOutput
        '{"a":7}' | Start-WiberJob undeclared-files | Receive-WiberJob -Wait -Timeout 60 | Should -Be 7
        $handler | Unregister-WiberHandler
    }

    It 'that is JSON stays text through <_>' -ForEach @(
        { $null = $_.Payload.Config; $_ }
        { "$($_.Payload)" }
        { $_ | Select-Object * }
        { $_ | ConvertTo-Csv | ConvertFrom-Csv }
        { [Management.Automation.PSSerializer]::Deserialize([Management.Automation.PSSerializer]::Serialize($_)) }
    ) {
        $topic = "t$(New-Guid)"
        $texts = '{ "Topic": "x", "Config": {"a":1}, "Payload": 1, "Length": 2, "Trim": 3 }', "{`n  `"Config`": {`"a`":1}`n}`n", '{not JSON}'
        $texts | Send-WiberMessage $topic
        $null = Get-WiberMessage $topic | ForEach-Object $_ | Send-WiberMessage "$topic-copy" -ErrorAction Stop
        $copies = Get-WiberMessage "$topic-copy"
        $copies.GetText() | Should -BeExactly $texts
        $copies.ContentType | Where-Object { $_ } | Should -BeNullOrEmpty
    }

    It 'that is a JSON array is an array, and an edit of it is sent' {
        '[{"a":1},{"a":2}]', '[]' | Send-WiberMessage listed
        $list, $empty = Get-WiberMessage listed
        $list.Payload.a | Should -Be 1, 2
        $empty.Payload.Count | Should -Be 0
        $list.Payload[0].a = 3
        $list | Get-Copy | Should -BeExactly '[{"a":3},{"a":2}]'
    }

    It 'is a string if it is other JSON, or is declared as text, unless -AsJson declares it as JSON' {
        '{"a":1}', 'prose' | Send-WiberMessage undeclared -ContentType text/plain
        '7', '"a"', '[1] started' | Send-WiberMessage scalars
        (Get-WiberMessage undeclared).Payload + (Get-WiberMessage scalars).Payload | Should -BeOfType string
        $json, $prose = Get-WiberMessage undeclared -AsJson
        $json.Payload.a | Should -Be 1
        [Management.Automation.PSSerializer]::Deserialize([Management.Automation.PSSerializer]::Serialize($json)).Payload.a | Should -Be 1
        { $prose.Payload.a } | Should -Throw '*cannot be read as JSON*'
    }
}

Describe 'Data of .NET' {
    It 'is written twice if it is held twice' {
        $inner = @{ b = 1 }
        @{ a = $inner, $inner } | Get-Copy | Should -BeExactly '{"a":[{"b":1},{"b":1}]}'
    }

    It 'is rejected without being read to its end if it exceeds a message' {
        { @{ a = [Linq.Enumerable]::Range(0, [int]::MaxValue) } | Get-Copy } | Should -Throw '*exceeds the maximum message size*'
    }

    It 'keeps its numbers and times' {
        $values = [decimal]::Parse('1.10', [cultureinfo]::InvariantCulture), [double]::NaN, [ulong]::MaxValue, [bigint]::Pow(10, 30),
            [DateOnly]::new(2026, 1, 31), [TimeOnly]::new(12, 30), [timespan]::FromMinutes(90), [DBNull]::Value, [byte[]] (1, 2)
        @{ a = $values } | Get-Copy | Should -BeExactly (
            '{"a":[1.10,"NaN",18446744073709551615,1000000000000000000000000000000,"2026-01-31","12:30:00.0000000","01:30:00",null,"AQI="]}')
    }
}
