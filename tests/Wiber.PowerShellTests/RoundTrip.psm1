# The generator and the oracle of RoundTrip.Tests.ps1. They follow the table of conversions in the manual, and share no code with the module.

enum Color { Red; Green }

class Parcel {
    [string] $Name
    [object] $Content
}

$invariant = [cultureinfo]::InvariantCulture

# The types that arrive as their text.
$textTypes = [char], [enum], [type], [scriptblock], [Text.StringBuilder], [regex], [Text.RegularExpressions.Capture], [cultureinfo], [ipaddress],
    [Net.EndPoint], [mailaddress], [Management.Automation.PathInfo], [Exception], [Management.Automation.ErrorRecord],
    [Management.Automation.InformationalRecord], [Management.Automation.InformationRecord], [Microsoft.PowerShell.Commands.MatchInfo], [semver]

function Get-Choice {
    param([random] $Random, [object[]] $From)
    , $From[$Random.Next($From.Count)]
}

function New-Text {
    param([random] $Random)
    $parts = 'a', 'Zoë', ' ', '"', '\', "`n", "`t", '😀', '007', '1,5', '2026-03-04T05:06:07', '04/03/2026', 'null', 'İ', '<b>', "`u{2028}"
    -join (0..$Random.Next(3)).ForEach({ Get-Choice $Random $parts })
}

function New-Date {
    param([random] $Random)

    # Whole hours include midnight. The hours in which a clock is set forward do not exist, so they are generated as instants.
    $hour = [datetime]::new(1990, 1, 1).AddDays($Random.Next(20000)).AddHours($Random.Next(2) * $Random.Next(24))
    $ticks = $hour.Ticks + $Random.Next(2) * $Random.NextInt64([timespan]::TicksPerHour)
    switch ($Random.Next(5)) {
        0 { [datetime]::new($ticks) }
        1 { [datetime]::new($ticks, [DateTimeKind]::Utc) }
        2 { [datetime]::new($ticks, [DateTimeKind]::Utc).ToLocalTime() }
        3 { [datetime]::new($ticks, [DateTimeKind]::Utc).ToLocalTime().Date.AddHours(12).ToUniversalTime().AddHours(-12).ToLocalTime() }
        4 { [datetimeoffset]::new($ticks, [timespan]::FromMinutes(15 * $Random.Next(-48, 56))) }
    }
}

function New-Scalar {
    param([random] $Random)
    switch ($Random.Next(16)) {
        0 { $Random.Next(-1000, 1000) }
        1 { $Random.NextInt64() }
        2 { ($Random.NextDouble() - 0.5) * [math]::Pow(10, $Random.Next(-40, 40)) }
        3 { [decimal]::new($Random.Next(), $Random.Next(), $Random.Next(), $Random.Next(2), $Random.Next(29)) }
        4 { Get-Choice $Random ([double]::NaN), ([float]::NegativeInfinity), ([float] 0.1), ([ulong]::MaxValue), ([bigint]::Pow(10, 40)), ([Int128]::MaxValue) }
        5 { [bool] $Random.Next(2) }
        6 { [timespan]::new($Random.NextInt64(-1e15, 1e15)) }
        7 { [dateonly]::FromDayNumber($Random.Next(1000000)) }
        8 { [timeonly]::new($Random.NextInt64([timespan]::TicksPerDay)) }
        9 { Get-Choice $Random ([guid] '9284ac81-fc77-47e7-86b1-a2c0156d4c3d'), ([version] '1.10'), ([uri] 'https://example.com/a%20b%25?q=%26') }
        10 { Get-Choice $Random ([Color]::Green), ([char] 'ß'), ([ipaddress] '10.0.0.1') }
        { $_ -in 11, 12, 13 } { New-Date $Random }
        default { New-Text $Random }
    }
}

# Returns one value, even if it is a list.
function New-Value {
    param([random] $Random, [int] $Depth = 3)
    $kind = $Random.Next(12)
    if ($Depth -eq 0 -or $kind -ge 9) {
        return , (New-Scalar $Random)
    }

    $members = [ordered]@{}
    for ($left = $Random.Next(5); $left -gt 0; $left--) {
        $name = Get-Choice $Random 'Name', 'Due', 'a b', 'Größe', 'x.y', '1', 'Table'
        if ($Random.Next(8)) { $members[$name] = New-Value $Random ($Depth - 1) }
        elseif ($Random.Next(2)) { $members[$name] = $null }
        else { $members[$name] = & { } }
    }

    $items = [object[]] @($members.psbase.Values)
    switch ($kind) {
        0 { return [hashtable] $members }
        1 { return $members }
        2 { return , $items }
        3 { return , [Collections.Generic.List[object]] $items }
        4 { return [Parcel] @{ Name = New-Text $Random; Content = $members } }
        5 {
            $map = [Dynamic.ExpandoObject]::new()
            foreach ($entry in $members.GetEnumerator()) { ([Collections.Generic.IDictionary[string, object]] $map).Add($entry.Key, $entry.Value) }
            return , $map
        }
        6 {
            $bytes = [byte[]]::new($Random.Next(1, 9))
            $Random.NextBytes($bytes)
            return , $bytes
        }
        default { return [pscustomobject] ([ordered]@{ Row = 1 } + $members) }
    }
}

# Overwrites a value in place, as a script does that reuses it.
function Clear-Value {
    param([object] $Value)
    if ($Value -is [array]) { [array]::Clear($Value) }
    elseif ($Value -is [Collections.IList] -or $Value -is [Collections.IDictionary]) { $Value.Clear() }
    elseif ($Value -is [Parcel]) { $Value.Content = $null }
    elseif ($Value -is [Management.Automation.PSCustomObject]) { $Value.Row = 2 }
}

function ConvertTo-CanonicalNumber {
    param([object] $Number)
    $text = $Number.psobject.BaseObject.ToString($null, $invariant)
    if ($text -notmatch '^(-?)(\d+)\.?(\d*)(?:E(.+))?$') { return $text }
    $digits = "$($Matches[2])$($Matches[3])".TrimStart('0')
    $digits ? "$($Matches[1])0.$($digits.TrimEnd('0'))e$([int] $Matches[4] + $digits.Length - $Matches[3].Length)" : '0'
}

# Returns a text that two values share exactly if they have the same names and values. Call it in the time zone of its value.
function ConvertTo-Canonical {
    param([object] $Value, [switch] $Nested, [switch] $InFile)
    if ($null -eq $Value -or $Value -is [DBNull]) { return 'null' }
    if ($Value -is [string]) { return "text $($Value.Length):$Value" }
    if ($Value -is [bool] -or $Value -is [switch]) { return "flag $([bool] $Value)" }
    if ($Value -is [datetime]) { return $Value.Kind -eq 'Unspecified' ? "clock $($Value.Ticks)" : "instant $($Value.ToUniversalTime().Ticks)" }
    if ($Value -is [datetimeoffset]) { return "zoned $($Value.Ticks) $($Value.Offset)" }
    if ($Value -is [dateonly]) { return "day $($Value.DayNumber)" }
    if ($Value -is [timeonly] -or $Value -is [timespan]) { return "$($Value.GetType().Name) $($Value.Ticks)" }
    if ($Value -is [guid] -or $Value -is [version]) { return "$($Value.GetType().Name) $Value" }
    if ($Value -is [uri]) { return "uri $($Value.IsAbsoluteUri ? $Value.AbsoluteUri : $Value.OriginalString)" }
    if ($Value -is [Xml.XmlNode]) { return ConvertTo-Canonical $Value.get_OuterXml() }
    if ($Value -is [Xml.Linq.XNode]) { return ConvertTo-Canonical $Value.ToString([Xml.Linq.SaveOptions]::DisableFormatting) }
    foreach ($type in $textTypes) { if ($Value -is $type) { return ConvertTo-Canonical $Value.ToString() } }

    if ($Value.GetType() -eq [byte[]]) { return $Nested ? (ConvertTo-Canonical ([Convert]::ToBase64String($Value))) : "bytes $Value" }
    if ($Value -is [IO.FileSystemInfo] -and -not $Nested) { return ConvertTo-Canonical $Value.FullName }
    if ($Value -is [ValueType] -and $Value.GetType().GetInterface('INumber`1')) { return "number $(ConvertTo-CanonicalNumber $Value)" }
    if ($Value -is [Newtonsoft.Json.Linq.JValue]) { return ConvertTo-Canonical $Value.get_Value() -Nested }
    if ($Value -is [Newtonsoft.Json.Linq.JToken] -or $Value -is [Text.Json.JsonElement] -or $Value -is [Text.Json.Nodes.JsonNode]) {
        return ConvertTo-Canonical (ConvertFrom-Json $Value.ToString() -NoEnumerate) -Nested
    }

    if ($InFile -and $Value.GetType().Name -match '^(Directory|PSDrive|Provider|FileVersion)Info$') { return ConvertTo-Canonical "$Value" }
    $members = [Collections.Generic.SortedDictionary[string, object]]::new([StringComparer]::Ordinal)
    if ($Value -is [Data.DataTable]) { return ConvertTo-Canonical @($Value.Rows) -Nested }
    if ($Value -is [Data.DataRowView]) { return ConvertTo-Canonical $Value.Row -Nested }
    if ($Value -is [Data.DataSet]) { foreach ($table in $Value.Tables) { $members[$table.TableName] = $table } }
    elseif ($Value -is [Data.DataRow]) { foreach ($column in $Value.Table.Columns) { $members[$column.ColumnName] = $Value[$column] } }
    elseif ($Value -is [Collections.IDictionary]) { foreach ($key in $Value.psbase.Keys) { $members["$key"] = $Value[$key] } }
    elseif ($Value -is [Dynamic.ExpandoObject]) { foreach ($pair in $Value) { $members[$pair.Key] = $pair.Value } }
    elseif ($Value -is [Collections.IEnumerable]) { return "[$(@(foreach ($item in $Value) { ConvertTo-Canonical $item -Nested }) -join ', ')]" }
    else { foreach ($property in $Value.psobject.Properties) { $members[$property.Name] = $property.Value } }

    $isFile = $Value -is [IO.FileSystemInfo]
    "{$(@(foreach ($member in $members.GetEnumerator()) { "$($member.Key) = $(ConvertTo-Canonical $member.Value -Nested -InFile:$isFile)" }) -join ', ')}"
}

# Whether ConvertTo-Json writes a value without loss, and without one of the manual's conversions.
function Test-PlainJson {
    param([object] $Value)
    if ($null -eq $Value -or $Value.GetType() -in [string], [bool], [int], [long], [decimal], [guid], [datetime], [datetimeoffset], [bigint]) { return $true }
    if ($Value -is [double]) { return [double]::IsFinite($Value) }
    $parts = if ($Value -is [Collections.IDictionary]) { , @($Value.psbase.Values) }
    elseif ($Value -is [object[]] -or $Value -is [Collections.Generic.List[object]]) { , $Value }
    elseif ($Value -is [Management.Automation.PSCustomObject] -or $Value -is [Parcel]) { , @($Value.psobject.Properties.ForEach({ , $_.Value })) }
    else { return $false }
    foreach ($part in $parts) { if (-not (Test-PlainJson $part)) { return $false } }
    $true
}

# Runs a block in another time zone and culture. Windows ignores the time zone.
function Invoke-InRegion {
    param([string] $Zone, [cultureinfo] $Culture, [scriptblock] $Block)
    $previousZone, $previousCulture = $env:TZ, [cultureinfo]::CurrentCulture
    try {
        $env:TZ = $Zone
        [TimeZoneInfo]::ClearCachedData()
        [cultureinfo]::CurrentCulture = $Culture
        & $Block
    }
    finally {
        $env:TZ = $previousZone
        [TimeZoneInfo]::ClearCachedData()
        [cultureinfo]::CurrentCulture = $previousCulture
    }
}

Export-ModuleMember -Function New-Value, New-Scalar, Clear-Value, ConvertTo-Canonical, Test-PlainJson, Invoke-InRegion
