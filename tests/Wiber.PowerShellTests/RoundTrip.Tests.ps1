# The law for objects: what is received equals what was piped in, as it was at that moment; otherwise the send is rejected.
# WIBER_ROUND_TRIPS sets the number of generated values for each pair of regions.

BeforeDiscovery {
    $regions = @(
        @{ Seed = 1; From = 'Europe/Berlin', 'de-DE'; To = 'UTC', 'en-US' }
        @{ Seed = 2; From = 'UTC', 'en-US'; To = 'America/St_Johns', 'de-DE' }
        @{ Seed = 3; From = 'Pacific/Auckland', 'th-TH'; To = 'America/Los_Angeles', 'sv-SE' }
        @{ Seed = 4; From = 'America/Sao_Paulo', 'tr-TR'; To = 'Asia/Kathmandu', 'en-GB' }
    )
}

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    Import-Module (Join-Path $PSScriptRoot 'RoundTrip.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    $count = [int] ($env:WIBER_ROUND_TRIPS ?? 60)

    # Pipes generated values on, records each, and overwrites it afterwards.
    function Write-Value {
        param([int] $Seed, [int] $Count, [Collections.IList] $Sent)
        $random = [random]::new($Seed)
        while ($Sent.Count -lt $Count) {
            $value = New-Value $random
            if ($value -is [string] -and -not $value.Trim()) { continue }
            $json = if ($value -isnot [ValueType] -and $value -isnot [string] -and (Test-PlainJson $value)) { ConvertTo-Json $value -Depth 20 -Compress }
            $null = $Sent.Add(@{ Canonical = ConvertTo-Canonical $value; Json = $json })
            , $value
            Clear-Value $value
        }
    }

    function Assert-Equal {
        param([Collections.IList] $Sent, [object[]] $Messages)
        $Messages.Count | Should -Be $Sent.Count
        $differences = for ($i = 0; $i -lt $Sent.Count; $i++) {
            $received, $text = (ConvertTo-Canonical $Messages[$i].Payload), $Messages[$i].GetText()
            if (-not [string]::Equals($received, $Sent[$i].Canonical)) { "value $i was $($Sent[$i].Canonical), and arrived as $received" }
            if ($Sent[$i].Json -and -not [Text.Json.JsonElement]::DeepEquals([Text.Json.JsonElement]::Parse($text), [Text.Json.JsonElement]::Parse($Sent[$i].Json))) {
                "value $i is stored as $text, but ConvertTo-Json writes $($Sent[$i].Json)"
            }
        }
        $differences | Select-Object -First 3 | Should -BeNullOrEmpty
    }

    # Sends a value alone and as a property, and returns Equal, Rejected or the difference for each.
    function Test-Value {
        param([object] $Value)
        foreach ($form in (, $Value), (, [pscustomobject]@{ Inner = $Value })) {
            try { $stored = $form | Send-WiberMessage real -PassThru -ErrorAction Stop }
            catch {
                $_.FullyQualifiedErrorId -match '^(InvalidArgument|TooLarge),' ? 'Rejected' : "failed: $_"
                continue
            }

            $message = Get-WiberMessage real -Offset $stored.Offset -Partition 0 | Select-Object -First 1
            $received = $form[0] -is [string] ? "$message" : $message.Payload
            $expected, $actual = (ConvertTo-Canonical $form[0]), (ConvertTo-Canonical $received)
            [string]::Equals($expected, $actual) ? 'Equal' : "was $expected, and arrived as $actual"
        }
    }

    function Assert-NoneChanged {
        param([Collections.IDictionary] $Sources, [int] $EqualMin)
        $results = foreach ($name in $Sources.Keys) {
            foreach ($value in @(& $Sources[$name] 2> $null 3> $null | Select-Object -First 2)) {
                foreach ($result in Test-Value $value) { [pscustomobject]@{ Name = $name; Result = $result } }
            }
        }
        $equal, $rejected = @($results.Result -eq 'Equal').Count, @($results.Result -eq 'Rejected').Count
        Write-Host "$(@($results.Name | Select-Object -Unique).Count) sources: $equal values arrived equal, and $rejected were rejected"
        $results | Where-Object Result -NotIn Equal, Rejected | ForEach-Object { "$($_.Name): $($_.Result)" } | Should -BeNullOrEmpty
        $equal | Should -BeGreaterThan $EqualMin
    }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'Generated values' {
    It 'arrive equal as messages, and as copies of them, with seed <Seed>' -ForEach $regions {
        $sent = [Collections.ArrayList]::new()
        Invoke-InRegion @From { Write-Value $Seed $count $sent | Send-WiberMessage "values-$Seed" -ErrorAction Stop }
        Invoke-InRegion @To {
            Assert-Equal $sent (Get-WiberMessage "values-$Seed")
            Get-WiberMessage "values-$Seed" | Send-WiberMessage "copies-$Seed" -Headers @{ copied = 1 } -ErrorAction Stop
            Get-WiberMessage "values-$Seed" | ForEach-Object { , $_.Payload } | Send-WiberMessage "payloads-$Seed" -ErrorAction Stop
            Assert-Equal $sent (Get-WiberMessage "copies-$Seed")
            $sent.ForEach({ $_.Json = $null })
            Assert-Equal $sent (Get-WiberMessage "payloads-$Seed")
        }
    }

    It 'arrive equal as jobs, with seed <Seed>' -ForEach $regions {
        $sent = [Collections.ArrayList]::new()
        $null = New-WiberQueue "jobs-$Seed"
        $null = Invoke-InRegion @From { Write-Value (10 + $Seed) $count $sent | Start-WiberJob "jobs-$Seed" -Key k -ErrorAction Stop }
        Invoke-InRegion @To { Assert-Equal $sent (Get-WiberMessage "jobs-$Seed") }
    }

    It 'arrive equal as requests and their replies' {
        $sent = [Collections.ArrayList]::new()
        $handler = Register-WiberHandler echo { Send-WiberReply $_.Payload } -Group echo
        $replies = Write-Value 21 $count $sent | Invoke-WiberRequest echo -Timeout 60 -ErrorAction Stop
        $handler | Unregister-WiberHandler
        Assert-Equal $sent $replies
    }

    It 'that differ have different keys, ids and headers, or are rejected' {
        $random = [random]::new(31)
        $values = @(1..$count | ForEach-Object { , (New-Value $random -Depth 1) }) + 0.3, (0.1 + 0.2), @{ a = 1 }, @{ a = 2 }
        $expected = $values.ForEach({ ConvertTo-Canonical $_ })
        0..($values.Count - 1) | Send-WiberMessage fields -Key { , $values[$_] } -Headers { @{ h = $values[$_] } } -ErrorAction SilentlyContinue
        $messages = Get-WiberMessage fields
        $messages.Count | Should -BeGreaterThan 10
        $messages.Payload | Should -Not -Contain ($values.Count - 1)
        foreach ($field in { "$($_.Key)" }, { "$(($_.HeaderList | Where-Object Name -EQ h).Value)" }) {
            foreach ($same in $messages | Group-Object $field -CaseSensitive) {
                $same.Group.ForEach({ $expected[$_.Payload] }) | Select-Object -Unique | Should -HaveCount 1 -Because $same.Name
            }
        }
    }

    It 'keep the bytes of a key and a header that the script reuses' {
        $buffer = [byte[]] (255, 0)
        1..200 | ForEach-Object { $buffer[1] = $_; $_ } | Send-WiberMessage reused -Key $buffer -Headers @{ h = $buffer }
        Get-WiberMessage reused | Where-Object { $_.Key[1] -ne $_.Payload -or $_.HeaderList[-1].Value[1] -ne $_.Payload } | Should -BeNullOrEmpty
    }
}

Describe 'Real values' -Tag NotOnWine {
    BeforeAll {
        Push-Location $TestDrive
        Set-Content rows.csv 'Name,Total', 'ana,3', 'ben,4'
        Set-Content data.psd1 '@{ a = 1, 2 }'
        Get-Date | Export-Clixml date.xml
        $table = [Data.DataSet]::new().Tables.Add('staff')
        $null = $table.Columns.Add('Name'), $table.Columns.Add('Hired', [datetime]), $table.Rows.Add('ana', [datetime] '2020-03-04'), $table.Rows.Add('ben')
    }

    AfterAll {
        Pop-Location
    }

    It 'of the built-in cmdlets arrive equal or are rejected' {
        $sources = [ordered]@{}
        $lines = @'
Compare-Object 1, 2 2, 3
Convert-Path .
ConvertFrom-CliXml (ConvertTo-CliXml (Get-Item rows.csv | Select-Object Name, Attributes, Length).Length)
ConvertFrom-Csv 'a,b', '1,2'
ConvertFrom-Json '{"a":[1.5,null],"d":"2026-03-04T05:06:07Z"}'
ConvertFrom-Markdown -InputObject '# a'
ConvertFrom-SecureString (ConvertTo-SecureString a -AsPlainText) -AsPlainText
ConvertFrom-StringData 'a=1'
ConvertTo-CliXml 1
ConvertTo-Csv -InputObject @{ a = 1 }
ConvertTo-Html -InputObject 1
ConvertTo-Json @{ a = 1 }
ConvertTo-SecureString a -AsPlainText
ConvertTo-Xml @{ a = 1 }
ForEach-Object -InputObject 1 { $_ }
Format-Custom -InputObject @{ a = 1 }
Format-Hex -InputObject a
Format-List -InputObject @{ a = 1 }
Format-Table -InputObject @{ a = 1 }
Format-Wide -InputObject @{ a = 1 }
Get-Alias gci
Get-Command Get-Date
Get-Content rows.csv
Get-Error -InputObject ([Management.Automation.ErrorRecord]::new([Exception]::new('no'), 'id', 'NotSpecified', $null))
Get-FileHash rows.csv
Get-FormatData System.Guid
Get-Help Get-Date
Get-Item rows.csv
Get-ItemProperty rows.csv
Get-ItemPropertyValue rows.csv Length
Get-Member -InputObject 1
Get-Process -Id $PID
Get-TypeData System.Guid
Get-Unique -InputObject 1
Get-Variable PSHOME
Group-Object -InputObject 1
Import-Clixml date.xml
Import-Csv rows.csv
Import-PowerShellDataFile data.psd1
Join-Path a b
Join-String -InputObject 1, 2
Measure-Command { }
Measure-Object -InputObject 1 -AllStats
New-Guid
New-Object version 1, 2
New-PSSessionOption
New-TimeSpan -Hours 1
Out-String -InputObject 1
Resolve-Path .
Select-Object -InputObject (Get-Item rows.csv) Name, Length, LastWriteTime, Attributes
Select-String ana rows.csv
Select-Xml -Content '<a>1</a>' -XPath a
Sort-Object -InputObject 1
Split-Path a/b
Test-Json '{}'
Test-Path rows.csv
Where-Object -InputObject 1 { $true }
Write-Error no -ErrorAction Continue 2>&1
Write-Information a 6>&1
Write-Output 1.5
Write-Verbose a -Verbose 4>&1
Write-Warning a -WarningAction Continue 3>&1
'@
        foreach ($line in $lines -split '\r?\n') { $sources[$line.Split(' ')[0]] = [scriptblock]::Create($line) }

        # Every other cmdlet that only reads runs without arguments, unless it needs one, a desktop or a person.
        $modules = 'Core', 'Management', 'Security', 'Utility' | ForEach-Object { "Microsoft.PowerShell.$_" }
        foreach ($cmdlet in Get-Command Get-* -Module $modules -CommandType Cmdlet | Where-Object Name -NotIn $sources.Keys) {
            $needsNothing = $cmdlet.ParameterSets.Where({ -not $_.Parameters.Where({ $_.IsMandatory }) })
            if ($needsNothing -and $cmdlet.Noun -notin 'Credential', 'Clipboard', 'ComputerInfo', 'PSHostProcessInfo') {
                $sources[$cmdlet.Name] = [scriptblock]::Create("try { $($cmdlet.Name) } catch { }")
            }
        }

        Assert-NoneChanged $sources -EqualMin 120
    }

    It 'of .NET, Json.NET and System.Data arrive equal or are rejected' {
        $sources = [ordered]@{}
        $lines = @'
[ArraySegment[int]]::new((1, 2, 3), 1, 1)
[Collections.BitArray]::new(2)
[Collections.Concurrent.ConcurrentQueue[int]] [int[]] (1, 2)
[Collections.Generic.Dictionary[int, datetime]]::new([Collections.Generic.KeyValuePair[int, datetime][]] @([Collections.Generic.KeyValuePair[int, datetime]]::new(1, 0)))
[Collections.Generic.HashSet[string]] ('a', 'b')
[Collections.Generic.KeyValuePair[string, int]]::new('a', 1)
[Collections.Generic.LinkedList[int]] [int[]] (1, 2)
[Collections.Generic.SortedSet[int]] [int[]] (2, 1)
[Collections.Immutable.ImmutableArray]::Create[int](1, 2)
[Collections.Queue] (1, 'a')
[Collections.Specialized.NameValueCollection]::new()
[Collections.Stack] (1, 2)
[datetime]::MaxValue
[datetime]::MinValue
[Half] 1.5
[int[,]]::new(2, 2)
[IO.MemoryStream]::new()
[Lazy[int]]::new([Func[int]] { 1 }).Value
[Linq.Enumerable]::GroupBy([int[]] (1, 2), [Func[int, int]] { $args[0] % 2 })
[Linq.Enumerable]::Range(1, 3)
[Memory[byte]]::new([byte[]] (1, 2))
[Net.IPEndPoint]::Parse('10.0.0.1:80')
[Net.Mail.MailAddress] 'ana@example.com'
[Numerics.Complex]::new(1, 2)
[object]::new()
[pscredential]::new('ana', [securestring]::new())
[random]::new()
[ref] 1
@{ File = Get-Item rows.csv | Add-Member Hash (Get-FileHash rows.csv) -PassThru }
[regex]::Match('a1', '\d')
[regex]::Match('a1', '(a)(\d)').Groups
[sbyte[]] (-1, 1)
[semver] '1.2.3-rc.1'
[Text.Json.JsonElement]::Parse('{"a":[1,null]}')
[Text.Json.Nodes.JsonNode]::Parse('[{"a":1}]')
[Text.StringBuilder] 'a'
[Threading.Tasks.Task]::FromResult(1)
[TimeZoneInfo]::Utc
[Tuple]::Create(1, 'a')
[uri]::new('a/b c', [UriKind]::Relative)
[UriBuilder] 'https://example.com/a'
[ValueTuple]::Create(1, 'a')
[xml] '<a b="1">2</a>'
[Xml.Linq.XElement]::Parse('<a>1</a>')
[Newtonsoft.Json.Linq.JArray]::Parse('[1,{"a":"b"}]')
[Newtonsoft.Json.Linq.JObject]::Parse('{"region":"north","sizes":[4,8]}')
[Newtonsoft.Json.Linq.JProperty]::new('a', 1)
[Newtonsoft.Json.Linq.JValue]::new('text')
$table
$table.DataSet
$table.DefaultView
$table.DefaultView[0]
$table.Rows
$table.Rows[1]
$table.Columns[0]
($table | Select-Object Name -First 1)
($table | Select-Object * -ExcludeProperty Hired -First 1)
($table.DefaultView | Select-Object * -ExcludeProperty Hired -First 1)
[Data.SqlTypes.SqlInt32] 1
(& { param($A) $PSBoundParameters } -A 1)
'@
        foreach ($line in $lines -split '\r?\n') { $sources[$line] = [scriptblock]::Create(", $line") }
        Assert-NoneChanged $sources -EqualMin 70
    }

    It 'hold no column that was excluded from <_>' -ForEach 'rows', 'views' {
        $rows = $_ -eq 'rows' ? $table.Rows : $table.DefaultView
        { $rows | Select-Object * -ExcludeProperty Hired | Send-WiberMessage directory -ErrorAction Stop } | Should -Throw '*to -ExcludeProperty*'
        $rows | Select-Object * -ExcludeProperty Hired, Table, ItemArray, Row, DataView | Send-WiberMessage directory -ErrorAction Stop
        (Get-WiberMessage directory).GetText() -match '2020' | Should -BeNullOrEmpty
    }

    It 'declare the encoding in which XML is stored' {
        [xml] '<?xml version="1.0" encoding="ISO-8859-1"?><town>Köln</town>' | Send-WiberMessage towns
        $read = [xml]::new()
        $read.Load([IO.MemoryStream]::new((Get-WiberMessage towns).GetBytes()))
        $read.town | Should -BeExactly Köln
    }
}

Describe 'The properties of a row' {
    It 'are the same through the private list and the public API' {
        $type = [Wiber.PowerShell.Messages.WiberMessage].Assembly.GetType('Wiber.PowerShell.Messages.PropertyLister')
        $lister = [Activator]::CreateInstance($type)
        Update-TypeData -TypeName Listed -MemberType ScriptProperty -MemberName Twice -Value { 2 * $this.N } -Force
        $appended = [pscustomobject]@{ N = 1 }
        $appended.PSTypeNames.Add('Listed')
        Send-WiberMessage listed '{"a":1,"b":{"c":2}}'
        $payload = (Get-WiberMessage listed).Payload
        $rows = [pscustomobject]@{ N = 1; B = $null }, [pscustomobject]@{}, [pscustomobject]@{ PSTypeName = 'Listed'; N = 1 }, $appended,
            [pscustomobject]@{ PSTypeName = 'Unlisted'; N = 1 }, ([pscustomobject]@{ N = 1 } | Add-Member AliasProperty M N -PassThru),
            (Get-Date | Select-Object Year, Day), ('a,b', '1,2' | ConvertFrom-Csv), $payload, $payload.b, $payload.psobject.Copy(),
            ([version] '1.2' | Select-Object * | ConvertTo-CliXml | ConvertFrom-CliXml), ([Tuple]::Create(1) | ConvertTo-CliXml | ConvertFrom-CliXml)

        # The first listing through the public API adds hidden members.
        foreach ($row in $rows * 2) {
            $private = "$($lister.List($row).Name)"
            $private | Should -BeExactly "$(@($row.psobject.Properties).Name)"
        }

        $type::FindOwn($rows[0]).Name | Should -Be N, B -Because 'this PowerShell has the private list'
    }
}

Describe 'A typed value' {
    BeforeAll {
        $due = [datetime]::new(2026, 3, 4, 5, 6, 7, 890)
        [pscustomobject]@{ Due = $due; At = [datetimeoffset]::new($due, [timespan]::FromHours(2)); Days = @($due) }, $due | Send-WiberMessage dated
    }

    It 'gives a script that expects text the same date or an error in <_>' -ForEach 'en-US', 'en-GB', 'de-DE', 'ja-JP' {
        $casts = '[datetime] $m.Payload.Due', 'Get-Date $m.Due', '[datetime] $alone.Payload', '([datetimeoffset] $m.Payload.At).DateTime',
            '[datetime]::Parse($m.Payload.Due.ToString())', '$row = @{ Sent = "2020-01-02" }; $null = [datetime]::Parse($row.Sent); $m.Due'
        $parses = '[datetime]::Parse($m.Payload.Due)', '[datetime]::Parse("$($m.Due)")', '[datetime]::Parse($alone.Payload)',
            '[datetimeoffset]::Parse($m.At).DateTime', '$text = $m.Due; [System.DateTime]::Parse($text)', '[datetime]::Parse($m.Days[0])',
            '$read = Get-Date; $null = [datetime]::TryParse($m.Due, [ref] $read); $read', 'foreach ($day in $m.Days) { [datetime]::Parse($day) }',
            '$m | ForEach-Object Due | ForEach-Object { [datetime]::Parse($_) }', 'function Read([string] $Due) { [datetime]::Parse($Due) }; Read $m.Due'
        Invoke-InRegion UTC $_ {
            foreach ($script in $casts + $parses) {
                $m, $alone = Get-WiberMessage dated
                $run = [scriptblock]::Create("`$ErrorActionPreference = 'Stop'; $script")
                if ($script -in $casts) { (& $run).Ticks | Should -Be $due.Ticks -Because $script }
                else { { & $run } | Should -Throw '*is already a date*' -Because $script }
            }
        }
    }

    It 'is parsed without an error if that keeps its value' {
        [datetime] '2026-03-04' | Send-WiberMessage days
        $parse = [scriptblock]::Create('[datetime]::Parse((Get-WiberMessage days).Payload)')
        Invoke-InRegion UTC en-US $parse | Should -Be ([datetime] '2026-03-04')
        { Invoke-InRegion UTC de-DE $parse } | Should -Throw '*is already a date*'
    }

    It 'fails a script file that would change it, unless its parameter is a string' {
        $null = New-WiberQueue parsing -Attempts 1
        $file = Join-Path $TestDrive parse.ps1
        Set-Content $file 'param($Due, [string] $Text) [datetime]::Parse($Text).Ticks; if ($Due) { [datetime]::Parse($Due) }'
        $handler = Register-WiberHandler parsing -FilePath $file -InProcess
        Start-WiberJob parsing @{ Text = $due } | Receive-WiberJob -Wait -Timeout 60 | Should -Be $due.Ticks
        (Start-WiberJob parsing @{ Text = $due; Due = $due } | Wait-WiberJob -Timeout 60).LastError | Should -Match 'Due is already a date'
        $handler | Unregister-WiberHandler
    }

    It 'is the same id in every time zone' {
        Get-Date | Send-WiberMessage instants
        $ids = foreach ($zone in 'UTC', 'Asia/Tokyo') {
            Invoke-InRegion $zone en-US { (Get-WiberMessage instants | Send-WiberMessage identified -Id { $_.Payload } -PassThru).Id }
        }
        $ids | Should -BeExactly (@((Get-WiberMessage instants).GetText()) * 2)
    }

    It 'compares and sorts as a number, and is exported and restored as it was stored' {
        Invoke-InRegion UTC de-DE {
            100, 2, 10.5 | Send-WiberMessage weights
            (Get-WiberMessage weights | Where-Object Payload -GT 9 | Sort-Object Payload).Payload | Should -Be 10.5, 100
            Get-WiberMessage weights | ConvertTo-Csv | ConvertFrom-Csv | Send-WiberMessage weights-copy
            $copies = Get-WiberMessage weights-copy
            $copies.GetText() | Should -BeExactly '100', '2', '10.5'
            $copies[2].Payload | Should -BeOfType double
        }
    }

    It 'loses its type with its payload: <_>' -ForEach @(
        { $_ | Send-WiberMessage retyped -Payload { '2020-01-02' } }
        { $_.Payload = '2020-01-02'; $_ | Send-WiberMessage retyped }
        { Send-WiberMessage retyped '2020-01-02' -Headers $_.Headers }
        { $_.Payload = '2020-01-02'; $_ | Select-Object * | Send-WiberMessage retyped }
        { $_.Payload = '2020-01-02'; $_ | ConvertTo-CliXml | ConvertFrom-CliXml | Send-WiberMessage retyped }
    ) {
        Get-WiberMessage dated -Last 1 | ForEach-Object $_
        (Get-WiberMessage retyped -Last 1).Payload | Should -BeOfType string
    }

    It 'survives in a long list in which some dates are missing' {
        $rows = foreach ($i in 1..12000) { [pscustomobject]@{ Day = $i % 2 ? $due : $null } }
        Send-WiberMessage sparse $rows -ErrorAction Stop
        @((Get-WiberMessage sparse).Payload.Day -eq $due).Where({ $_ -is [datetime] }).Count | Should -Be 6000
    }
}

Describe 'A message' {
    BeforeAll {
        $users = 'Name,Department,Age,Key', 'cleo,IT,40,x', 'ana,Sales,30,y', 'ben,IT,50,z' | ConvertFrom-Csv
        $users[0] | Send-WiberMessage users
        $users[1] | ConvertTo-Json | Send-WiberMessage users
        $null = New-WiberQueue user-jobs
        $null = Start-WiberJob user-jobs @{ Name = 'ben'; Department = 'IT'; Age = '50'; Key = 'z' }
        Get-WiberMessage user-jobs | Send-WiberMessage users
    }

    It 'works like its payload in <_>' -ForEach @(
        { $input | Where-Object Department -EQ IT | ForEach-Object Name }
        { $input | Where-Object { $_.department -eq 'IT' } | ForEach-Object { $_.Name } }
        { $input | Group-Object Department | ForEach-Object { "$($_.Name) $($_.Count) $($_.Group.Name)" } }
        { $input | Sort-Object Age | Select-Object Name, Age | ConvertTo-Csv }
        { $input | Select-Object -ExpandProperty Name }
        { ($input | Measure-Object Age -Sum).Sum }
        { $input | Format-Table Name, Department | Out-String }
        { $input | Where-Object Missing | ForEach-Object { 'found' }; 'end' }
    ) {
        Receive-WiberMessage users | & $_ | Should -BeExactly ($users | & $_)
    }

    It 'prefers its own properties, and lists no others' {
        $message = Get-WiberMessage users | Select-Object -First 1
        $null -eq $message.Key | Should -BeTrue
        $message.Count | Should -Be 1
        ($message | ConvertTo-Csv)[0], ($message | Select-Object * | ConvertTo-Csv)[0] | Should -Not -Match Department
        $message | & { param([Parameter(ValueFromPipeline)] $Row, [Parameter(ValueFromPipelineByPropertyName)] $Name) process { $Name } } | Should -BeNullOrEmpty
        { Set-StrictMode -Version 2; $message.Missing } | Should -Throw '*Missing*'
        { $message | Send-WiberMessage keyed -Key Department } | Should -Throw '*names a property*'
    }

    It 'passes an assignment on to its payload' {
        $message = Get-WiberMessage users | Select-Object -First 1
        $message.Department = 'Stock'
        $message.GetText() | Should -Match '"Department":"Stock"'
        { $message.Missing = 1 } | Should -Throw '*Missing*'
    }

    It 'fails a filter if its JSON is invalid' {
        Send-WiberMessage broken '{"Department":' -Headers @{ 'content-type' = 'application/json' }
        { Receive-WiberMessage broken -Group g | Where-Object Department -EQ IT | ForEach-Object { } } | Should -Throw '*cannot be read as JSON*'
        { Get-WiberMessage broken | Select-Object Department } | Should -Throw '*broken?0?@0*cannot be read as JSON*'
        (Get-WiberConsumerGroup g).Lag | Should -Be 1
        (Get-WiberMessage broken).Count | Should -Be 1
    }
}

Describe 'Rejected inputs' {
    BeforeAll { $null = New-WiberQueue rejecting }

    It 'are one error for each cause in <_>' -ForEach 'Send-WiberMessage', 'Start-WiberJob', 'Invoke-WiberRequest' {
        $process = Get-Process -Id $PID
        $inputs = $process, @{ a = [securestring]::new() }, $process, $process
        $inputs | & $_ rejecting -ErrorAction SilentlyContinue -ErrorVariable errors
        $errors.Count | Should -Be 2
        "$($errors[0])" | Should -BeLike '3 inputs are rejected, starting with input 1 (*pwsh*): * is a Process*Select-Object*'.Replace('pwsh', $process.Name)
        $errors[0].TargetObject.Count | Should -Be 3
        "$($errors[1])" | Should -BeLike 'input 2 (*): a SecureString*'
    }

    It 'have their number if the cluster rejects them' {
        1..5 | Send-WiberMessage numbered -Id { $_ -in 3, 5 ? 'x' * 5000 : "id$_" } -ErrorAction SilentlyContinue -ErrorVariable errors
        "$errors" | Should -BeLike '2 inputs are rejected, starting with input 3 (3): *'
        "$errors" | Should -Not -Match 'message 0'
        (Get-WiberMessage numbered).Payload | Should -Be 1, 2, 4
    }

    It 'stop at the first one with -ErrorAction Stop' {
        { 1, (Get-Process -Id $PID), 3 | Send-WiberMessage stopped -ErrorAction Stop } | Should -Throw '*is a Process*'
        (Get-WiberMessage stopped).Payload | Should -Be 1
    }

    It 'are reported if the pipeline ends early by <_>' -ForEach 'break', 'throw "upstream"' {
        $script = "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)'
            try { foreach (`$i in 1) { & { Get-Process -Id `$PID; $_ } | Send-WiberMessage early } } catch { }"
        "$(Invoke-PowerShell $script.Replace('"', "'") 2>&1)" | Should -Match 'is a Process'
    }
}

Describe 'An ordinary table' {
    It 'is sent without its empty rows' {
        'Number,Customer', 'A1,ana', ',', ' , ' | ConvertFrom-Csv | Send-WiberMessage sheet -Key { $_.Customer } -ErrorAction Stop
        'Topic,Payload,Key', ',,', ',lost,k', 'sheet,text,k' | ConvertFrom-Csv | Send-WiberMessage -ErrorVariable errors 2> $null
        "$errors" | Should -BeLike 'input 2 (*): -Topic is null or empty'
        (Get-WiberMessage sheet).GetText() | Should -Be '{"Number":"A1","Customer":"ana"}', 'text'
    }

    It 'has its column recognized in -Key whatever the blanks' {
        { 'Nr,"Name "', '1,ana' | ConvertFrom-Csv | Send-WiberMessage blanks -Key Name } | Should -Throw '*names a property*'
    }

    It 'with one column is sent as its error advises' {
        $null = New-WiberQueue mails
        $rows = 'Email Address', 'ana@example.com' | ConvertFrom-Csv
        { $rows | Start-WiberJob mails } | Should -Throw '*add Select-Object `* to the pipeline*'
        ($rows | Select-Object * | Start-WiberJob mails).Preview | Should -Be '{"Email Address":"ana@example.com"}'
    }

    It 'reaches a script whatever the blanks in its header, and an empty cell is not 0' {
        Set-Content TestDrive:/pay.ps1 'param([string] $Name, [decimal] $Amount, [Nullable[int]] $Days) "$Name $Amount $($null -eq $Days)"'
        $null = New-WiberQueue payments -Attempts 1
        $handler = Register-WiberHandler payments -FilePath "$TestDrive/pay.ps1" -InProcess
        $paid, $empty = '" Name ","Amount ",Days', 'ana,3,', 'ben,,1' | ConvertFrom-Csv | Start-WiberJob payments | Wait-WiberJob -Timeout 60 | Sort-Object Offset
        $handler | Unregister-WiberHandler
        $paid | Receive-WiberJob | Should -Be 'ana 3 True'
        $empty.LastError | Should -BeLike 'Amount is empty, and would be 0*'
    }
}
