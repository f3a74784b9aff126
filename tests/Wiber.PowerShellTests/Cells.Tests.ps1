# How -FilePath binds a payload: a script gets exactly the arguments that were sent, or does not run.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    Push-Location $TestDrive
    Set-Content typed.ps1 {
        param([decimal] $Amount, [double] $Real, [float] $Short, [int] $Count, [int[]] $Ids, [Nullable[long]] $Size, [bigint] $Huge,
            [datetime] $Day, [dateonly] $Date, [datetimeoffset] $Zoned, [timespan] $Span, [timeonly] $Time, [string] $Text, [bool] $Paid,
            [Collections.Generic.List[decimal]] $Prices)
        $value = @($PSBoundParameters.Values)[0]
        if ($value -is [datetime] -or $value -is [dateonly] -or $value -is [datetimeoffset] -or $value -is [timeonly]) {
            $value.ToString('o') -replace '^20|T00:00:00\.0+.*|:00\.0+.*'
        }
        else { "$value" }
    }.ToString()

    function Register-Script {
        param([string] $Path, [string] $WorkerCulture, [hashtable] $Options = @{})
        $previous, [cultureinfo]::CurrentCulture = [cultureinfo]::CurrentCulture, $WorkerCulture
        try { $null = Register-WiberHandler $queue -FilePath $Path -InProcess @Options } finally { [cultureinfo]::CurrentCulture = $previous }
    }

    # Starts a job for each input, and returns its output or its error.
    function Get-Outcome {
        $jobs = @($input | Start-WiberJob $queue)
        $null = Wait-WiberJob $queue -All -Timeout 120 -WarningAction Ignore
        foreach ($job in $jobs | Get-WiberJob) {
            $job.State -eq 'Done' ? "$($job | Receive-WiberJob -WarningAction Stop)" : "failed: $($job.LastError)"
        }
    }

    # A column, a cell, its value, and what en-US, en-GB, de-DE, de-AT and fr-FR make of it, without and then with -Culture:
    # = is the value, ~ is the second value, ? fails because of two readings, and x fails for another reason.
    $cultures = 'en-US', 'en-GB', 'de-DE', 'de-AT', 'fr-FR'
    $table = ConvertFrom-Csv -Delimiter '|' -Header Outcomes, Column, Cell, Value, Second @"
===== =====|Amount|-1234|-1234
===== ==xxx|Amount|19.99|19.99
xx=== xx===|Amount|-19,99|-19.99
xx=== xx===|Amount|0,125|0.125
==??= ==~~x|Amount|1.234|1.234|1234
==??? ==~~~|Amount|1,234|1234|1.234
===== ==xxx|Amount|-1,234.56|-1234.56
xx==x xx==x|Amount|1.234,56|1234.56
xx=== xx===|Amount|1 234,56|1234.56
xx=== xx===|Amount|1`u{a0}234,56|1234.56
xx=== xx===|Amount|`u{2212}1`u{202f}234`u{202f}567,5|-1234567.5
xx=== xx===|Amount|19,99-|-19.99
===== ==xxx|Amount|1.999E+01|19.99
xx=== xx===|Amount|1,999E+01|19.99
===== ==xxx|Amount|12345678901234567.89|12345678901234567.89
xxxxx xxxxx|Amount|0.12345678901234567890123456789012
xxxxx xxxxx|Amount|1,2,3
xxxxx xxxxx|Amount|1,234 567
xxxxx xxxxx|Amount|€12
xxxxx xxxxx|Amount|(12)
xxxxx xxxxx|Amount|12%
xx=== xx===|Real|-1,5E-3|-0.0015
===== ==xxx|Real|0.10000000000000001|0.1
xxxxx xxxxx|Real|1E-400
xxxxx xxxxx|Short|16777217
===== =====|Count|010|10
===== =====|Count|1`u{a0}234|1234
===== ==xxx|Count|0.00|0
xx=== xx===|Count|2,0|2
xxxxx xxxxx|Count|2,5
xxxxx xxxxx|Count|0.05
xx==x xx==x|Count|1.200|1200
==??? ==xxx|Count|2,500|2500
==??= ==~~x|Count|2.000|2|2000
xx==x xx==x|Size|1.000.000|1000000
===== ==xxx|Size|1,23,456|123456
===== =====|Size|9007199254740993|9007199254740993
===== =====|Size|1.5KB|1536
===== =====|Amount|1.01KB|1034.24
===== =====|Prices|1.01KB|1034.24
===== =====|Huge|123456789012345678901234567890123|123456789012345678901234567890123
xxxxx xxxxx|Ids|100,200
xx=== xx===|Prices|19,99|19.99
===== =====|Day|2026-03-04|26-03-04
===== =====|Day|2026/03/04 14:30|26-03-04T14:30
=???? =~xx~|Day|03/04/2026|26-03-04|26-04-03
=???? =~xx~|Day|3/4/26 2:30 PM|26-03-04T14:30|26-04-03T14:30
===== =xxxx|Day|03/25/2026|26-03-25
x=xx= x=xx=|Day|25/03/2026 14:30:00|26-03-25T14:30
x=xx= x=xx=|Day|13/03/26|26-03-13
===== ==xx=|Day|03/03/2026|26-03-03
xx==x xx==x|Day|04.03.2026 00:00:00|26-03-04
xx==x xx==x|Day|13.03.99|1999-03-13
=???? =~~~~|Day|03-04-2026|26-03-04|26-04-03
xxxxx xxxxx|Day|26-03-04
===== =====|Day|4-Nov-26|26-11-04
xx==x xx==x|Day|4. März 2026|26-03-04
xxxxx xxxxx|Day|31.02.2026
xxxxx xxxxx|Day|3/4
xxxxx xxxxx|Day|14:30
xxxxx xxxxx|Day|46085
xx==x xx==x|Date|04.03.2026 00:00:00|26-03-04
xxxxx xxxxx|Date|2026-03-04 14:30
xx==x xx==x|Zoned|01.03.2026 00:30 +14:00|26-03-01T00:30
===== =====|Time|14:30|14:30
===== =====|Time|2:30 PM|14:30
===== =====|Span|25:00:00|1.01:00:00
xx=== xx===|Span|0:00:01,5|00:00:01.5000000
xxxxx xxxxx|Span|30
===== =====|Text|19,99|19,99
xxxxx xxxxx|Paid|FALSCH
"@
}

AfterAll {
    Pop-Location
    Stop-ScenarioCluster $cluster
}

Describe 'A script file' -Tag InProcess {
    BeforeEach {
        $queue = "q$((New-Guid).ToString('n'))"
        $null = New-WiberQueue $queue -Attempts 1
    }

    AfterEach {
        Get-WiberHandler | Unregister-WiberHandler
    }

    It 'reads the cells of <Culture>, with -Culture: <IsSpecified>' -ForEach @(
        foreach ($name in 'en-US', 'en-GB', 'de-DE', 'de-AT', 'fr-FR') { $false, $true | ForEach-Object { @{ Culture = $name; IsSpecified = $_ } } }
    ) {
        if ($IsSpecified) { Register-Script typed.ps1 ($Culture -like 'en-*' ? 'de-DE' : 'en-US') @{ Culture = $Culture } }
        else { Register-Script typed.ps1 $Culture }
        $outcomes = $table | ForEach-Object { [pscustomobject] @{ $_.Column = $_.Cell } } | Get-Outcome
        $outcomes.Count | Should -BeGreaterThan 60
        $wrong = foreach ($row in $table) {
            $actual, $failure = $outcomes[$table.IndexOf($row)], "failed: $($row.Column) '$($row.Cell)' "
            $kind = $actual -like "$failure*, but *-Culture*" ? '?' : $actual -like "$failure*" ? 'x' :
                $actual -eq $row.Value ? '=' : $actual -eq $row.Second ? '~' : '!'
            if ($kind -ne $row.Outcomes[$cultures.IndexOf($Culture) + 6 * $IsSpecified]) { "`n$($row.Column) $($row.Cell): $actual" }
        }
        "$wrong" | Should -BeNullOrEmpty
    }

    It 'gets the values that Export-Csv wrote under <_>, or asks for -Culture' -ForEach 'en-US', 'en-GB', 'de-DE', 'de-AT', 'fr-FR', 'th-TH' {
        $values = @(19.99d, 1.234d, -1234567.5d | ForEach-Object { [pscustomobject] @{ Amount = $_ } }) +
            ([datetime[]] ('2026-03-04', '2026-03-13 14:30') | ForEach-Object { [pscustomobject] @{ Day = $_ } })
        $previous, [cultureinfo]::CurrentCulture = [cultureinfo]::CurrentCulture, $_
        try { $rows = $values | ForEach-Object { $_ | ConvertTo-Csv -UseCulture | ConvertFrom-Csv -UseCulture } }
        finally { [cultureinfo]::CurrentCulture = $previous }
        $expected = '19.99', '1.234', '-1234567.5', '26-03-04', '26-03-13T14:30'

        Register-Script typed.ps1 $_
        $rows | Get-Outcome | Where-Object { $_ -notin $expected -and $_ -notlike 'failed: *, but *-Culture*' } | Should -BeNullOrEmpty
        Unregister-WiberHandler $queue
        Register-Script typed.ps1 '' @{ Culture = $_ }
        $rows | Get-Outcome | Should -Be $expected
    }

    It 'gets the values of a file that a spreadsheet saved under <Culture>, with -Culture: <IsSpecified>' -ForEach @(
        foreach ($file in @(
                @{ Culture = 'en-US'; Cells = '"1,234.56"|"1,200"|3/25/2026', '1.234|7|3/4/2026'; Delimiter = ',' }
                @{ Culture = 'en-GB'; Cells = '"1,234.56"|"1,200"|25/03/2026', '1.234|7|04/03/2026'; Delimiter = ','; Unclear = 'Day' }
                @{ Culture = 'de-DE'; Cells = '1.234,56|1.200|25.03.2026', '1,234|7|04.03.2026'; Delimiter = ';'; Unclear = 'Amount' }
                @{ Culture = 'de-AT'; Cells = "1`u{a0}234,56|1.200|25.03.26", '1,234|7|04.03.26'; Delimiter = ';'; Unclear = 'Amount' }
                @{ Culture = 'fr-FR'; Cells = "1`u{202f}234,56|1 200|25/03/2026", '1,234|7|04/03/2026'; Delimiter = ';'; Unclear = 'Amount' }
            )) { $false, $true | ForEach-Object { $file + @{ IsSpecified = $_ } } }
    ) {
        Set-Content job.ps1 'param($Customer, [decimal] $Amount, [int] $Count, [datetime] $Day) "$Customer $Amount $Count $($Day.ToString("MM-dd"))"'
        if ($IsSpecified) { Register-Script job.ps1 ($Culture -like 'en-*' ? 'de-DE' : 'en-US') @{ Culture = $Culture } }
        else { Register-Script job.ps1 $Culture }
        $lines = 'Customer|Amount|Count|Day|City', "Zoë|$($Cells[0])|x", "Ben|$($Cells[1])|y", 'Cy|#N/A|7|2026-03-04|z'
        $files = @(
            @{ Encoding = 'utf8BOM'; Delimiter = $Delimiter; Text = $lines -join "`r`n" }
            @{ Encoding = 'unicode'; Delimiter = "`t"; Text = $lines -join "`r`n" }
            @{ Encoding = 'utf8NoBOM'; Delimiter = $Delimiter; Text = "Orders of March||||`n||||`n$($lines -join "`n")`n||||`n" }
            @{ Encoding = 'utf8NoBOM'; Delimiter = $Delimiter; Text = "sep=|`r$($lines.Replace('|', '| ') -join "|`r")|" }
        )

        foreach ($file in $files) {
            Set-Content orders.csv $file.Text.Replace('|', $file.Delimiter) -Encoding $file.Encoding -NoNewline
            $plain, $short, $invalid = & "$PSScriptRoot/../../samples/Import-CheckedCsv.ps1" orders.csv Customer | Get-Outcome

            $plain | Should -Be 'Zoë 1234.56 1200 03-25'
            $short | Should -BeLike ($Unclear -and -not $IsSpecified ? "failed: $Unclear '*, but *-Culture*" : 'Ben 1.234 7 03-04')
            $invalid | Should -BeLike "failed: Amount '#N/A' *"
        }
    }

    It 'reads a first argument, a list and a JSON number by the same rules' {
        Register-Script typed.ps1 de-DE
        '19,99', @{ Ids = '1.000.000', '2' }, @{ Prices = '19,99', 2 }, @{ Real = 1.234 }, @{ Size = 3.0 } | Get-Outcome |
            Should -Be '19.99', '1000000 2', '19.99 2', '1.234', '3'
        @{ Count = 2.5 }, @{ Ids = 1, 2.5 }, @{ Real = 9007199254740993 } | Get-Outcome | Should -BeLike "failed: * would be rounded*"
        @{ Day = 46085 }, @{ Count = '3000000000' } | Get-Outcome | Should -Match '^failed: .*(Day|Count)'
        { Register-Script typed.ps1 '' @{ Culture = 'german'; Member = 'second'; ErrorAction = 'Stop' } } | Should -Throw '*-Culture german is not*'
    }

    It 'reads a first argument for the parameter set that PowerShell chooses, among <Types> under <Worker>' -ForEach @(
        @{ Worker = 'en-US'; Types = 'int or string'; Cells = 'Smith, John|Second=Smith, John', '19,99|Second=19,99' }
        @{ Worker = 'de-DE'; Types = 'decimal or string[]'; Default = 'First'; Cells = , '19,99|Second=19,99' }
        @{ Worker = 'de-DE'; Types = 'decimal or datetime'; Default = 'First'; Cells = '19,99|First=19.99', '1.234|failed: First ''1.234''*' }
        @{ Worker = 'de-DE'; Types = 'int or datetime'; Default = 'Second'; Cells = , '04.03.2026|Second=03/04/2026*' }
        @{ Worker = 'en-US'; Types = 'decimal or datetime'; Default = 'First'; Cells = , '19,99|failed: First ''19,99''*' }
        @{ Worker = 'de-DE'; Types = 'decimal or IO.FileInfo'; Cells = , '19,99|failed: *could be -First or -Second*' }
    ) {
        $first, $second = $Types -split ' or '
        Set-Content job.ps1 @"
[CmdletBinding($($Default ? "DefaultParameterSetName = '$Default'" : ''))]
param([Parameter(Position = 0, ParameterSetName = 'First')] [$first] `$First, [Parameter(Position = 0, ParameterSetName = 'Second')] [$second] `$Second)
"`$(`$PSBoundParameters.Keys)=`$(`$PSBoundParameters.Values.ForEach{ `$_ })"
"@
        Register-Script job.ps1 $Worker
        foreach ($case in $Cells) {
            $cell, $expected = $case.Split('|')
            $cell | Get-Outcome | Should -BeLike $expected
        }
    }

    It 'runs if its parameter sets read the same list' {
        Set-Content job.ps1 @'
[CmdletBinding(DefaultParameterSetName = 'Ids')]
param([Parameter(Position = 0, ParameterSetName = 'Ids')] [int[]] $Ids,
    [Parameter(Position = 1, ParameterSetName = 'Ids')] [Parameter(Position = 0, ParameterSetName = 'Sizes')] [long[]] $Sizes)
"$Ids"
'@
        Register-Script job.ps1 ''
        , @('17', '18') | Get-Outcome | Should -Be '17 18'
    }

    It 'reads a first argument for the parameter that receives the remaining arguments' {
        Set-Content job.ps1 '[CmdletBinding(PositionalBinding = $false)] param([Parameter(ValueFromRemainingArguments)] [decimal[]] $Prices) "$Prices"'
        Register-Script job.ps1 de-DE
        '19,99' | Get-Outcome | Should -Be '19.99'
    }

    It 'runs for text that has no named argument' {
        Set-Content job.ps1 'param($Text, [int] $Days, [switch] $DryRun) $Text'
        Register-Script job.ps1 ''
        $texts = "-----BEGIN KEY-----`nYQ==`n-----END KEY-----", '-5', '- a dry-run', 'Report -final.docx', '/var/log', '/days/30', '/d',
            'https://example.com/?days=3', 'sent {"text":"DryRun","other":1}'
        $texts | Get-Outcome | Should -Be $texts
    }

    It 'does not run for an option in text if it is <Kind>' -ForEach @(
        @{ Kind = 'advanced'; Script = '[CmdletBinding(SupportsShouldProcess)] param([string] $Reason, [switch] $DryRun)' }
        @{ Kind = 'reading $args'; Script = '$args' }
    ) {
        Set-Content job.ps1 $Script
        Register-Script job.ps1 ''
        '-Reason trial -DryRun', ' -dry', "`u{2013}Test:`$true", '-NoProfile -File "C:\job.ps1"', @('-Reason', 'trial'), '--reason=trial',
            'logs -DryRun', 'logs "--dry-run"', 'logs -Dry_Run', 'a -x', 'a /WhatIf' | Get-Outcome |
            Should -BeLike 'failed: the payload is text, so its argument * cannot reach job.ps1*hashtable*'
    }

    It 'does not run for text that names another parameter' {
        Set-Content job.ps1 'param($Path, [int] $Days, [Alias("dry-run")] [switch] $Test)'
        Register-Script job.ps1 ''
        '/Days:30', 'logs /DryRun', 'logs Days=30', '@{ Path = "a"; Test = $true }', '{"Path":"a","dry_run":True}', '{Path:a,Test:true}' |
            Get-Outcome |
            Should -Match '^failed: the payload is text, so its argument (Days|Dry_?Run|Test) '
    }

    It 'does not run for a key that <_> does not take' -ForEach 'param($Reason, [switch] $DryRun)', '$args' {
        Set-Content job.ps1 $_
        Register-Script job.ps1 ''
        foreach ($key in 'Dry_Run', 'Colour', 'ErrorAction') {
            @{ Reason = 'logs'; $key = $true } | Get-Outcome | Should -BeLike "failed: job.ps1 has no parameter for '$key'*"
        }
    }

    It 'does not run for a surplus property of an object that is not a piped row, until it declares that' {
        Set-Content job.ps1 'param($Reason) "deleted"'
        Register-Script job.ps1 ''
        $jobs = @(
            Send-WiberMessage $queue '{"Reason":"logs","DryRun":true}' -ContentType application/json -PassThru | Get-WiberJob $queue
            Start-WiberJob $queue ([pscustomobject] @{ Reason = 'logs'; DryRun = $true })
            Send-WiberMessage $queue @{ Reason = 'logs'; DryRun = $true } -PassThru | Get-WiberJob $queue
            [ordered] @{ Reason = 'logs'; DryRun = $true } | Start-WiberJob $queue
            (Get-WiberMessage $queue)[0].Payload | Start-WiberJob $queue
        )
        ($jobs | Wait-WiberJob -Timeout 60).LastError -like "job.ps1 has no parameter for 'DryRun'*" | Should -HaveCount 5
        ($jobs | Get-WiberJob).LastError -like '*piped*' | Should -HaveCount 4

        Set-Content job.ps1 'param($Reason, [switch] $DryRun) $DryRun ? "kept" : "deleted"'
        $jobs | Restart-WiberJob
        $jobs | Receive-WiberJob -Wait -Timeout 60 | Should -Be kept, kept, kept, kept, kept
    }

    It 'does not run without the switch of a truncated row' {
        Set-Content job.ps1 '[CmdletBinding(SupportsShouldProcess)] param($Text, [switch] $DryRun) "$DryRun $WhatIfPreference"'
        Register-Script job.ps1 ''
        $rows = "Text,DryRun,WhatIf`na,,`nb,1,1`nc`nd,False`n" | ConvertFrom-Csv
        $empty, $whole, $first, $second = $rows | Get-Outcome
        $empty, $whole | Should -Be 'False False', 'True True'
        $first | Should -BeLike 'failed: the row has no cell for the switch DryRun,*'
        $second | Should -BeLike 'failed: the row has no cell for the switch WhatIf,*'
        @{ DryRun = 1 }, [pscustomobject] @{ Text = 'a'; WahtIf = $true; Enabled = $true } | Get-Outcome |
            Should -Be 'True False', 'False True'
    }

    It 'shows a valid cell in its error' {
        Register-Script typed.ps1 '' @{ Culture = 'de-DE' }
        $amount, $day = @{ Amount = '1.5' }, @{ Day = 20260304 } | Get-Outcome
        $amount | Should -BeLike '*as in de-DE, such as 19,99*'
        $day | Should -BeLike '*, or as 2026-03-04*'
    }

    It 'ignores a surplus column, unless it resembles a parameter without a value' {
        Set-Content job.ps1 'param($Text, [Alias("Total")] $Amount) $Text'
        Register-Script job.ps1 ''
        'Amount (EUR)', 'amount_eur', 'Amounts', 'Total EUR', 'Amuont', 'Ttoal', 'IsTotal' |
            ForEach-Object { [pscustomobject] @{ Text = 'a'; $_ = '5' } } | Get-Outcome |
            Should -Match "^failed: job.ps1 has no parameter for '.*' \(did you mean (Amount|Total)\?\)"
        [pscustomobject] @{ Text = 'a'; Country = 'AT'; Debug = 'x' }, [pscustomobject] @{ Text = 'b'; Amount = 1; 'Amount (USD)' = 2 } |
            Get-Outcome | Should -Be a, b
        [pscustomobject] @{ 'Orders of March' = 'Amount'; H1 = '' } | Get-Outcome | Should -BeLike "failed: no property*; the payload has 'H1', 'Orders of March'*"
    }
}
