# How -FilePath binds text to a script's parameters: a cell keeps its value, or its job warns or fails.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    Push-Location $TestDrive
    Set-Content typed.ps1 {
        param([decimal] $Amount, [double] $Real, [int] $Count, [int[]] $Ids, [Nullable[long]] $Size, [datetime] $Day, [dateonly] $Date,
            [datetimeoffset] $Zoned, [timespan] $Span, [string] $Text, [bool] $Paid, [Collections.Generic.List[decimal]] $Prices)
        $value = @($PSBoundParameters.Values)[0]
        $value -is [datetime] -or $value -is [dateonly] -or $value -is [datetimeoffset] ? $value.ToString('yyyy-MM-dd') : "$value"
    }.ToString()

    function Register-Script {
        param([string] $Path, [string] $WorkerCulture, [hashtable] $Options = @{})
        $previous, [cultureinfo]::CurrentCulture = [cultureinfo]::CurrentCulture, $WorkerCulture
        try { $null = Register-WiberHandler $queue -FilePath $Path @Options } finally { [cultureinfo]::CurrentCulture = $previous }
    }

    # Returns the output, followed by ! if the job has a warning that matches; or the error.
    function Get-Outcome {
        param([Parameter(ValueFromPipeline)] [object] $Job, [string] $Warning)
        process {
            $Job = $Job | Wait-WiberJob -Timeout 120
            if ($Job.State -ne 'Done') { return "failed: $($Job.LastError)" }
            $output = $Job | Receive-WiberJob -WarningVariable warned 3>$null
            "$output$($warned -match $Warning ? '!' : '')"
        }
    }
}

AfterAll {
    Pop-Location
    Stop-ScenarioCluster $cluster
}

Describe 'A script file' {
    BeforeEach {
        $queue = "q$((New-Guid).ToString('n'))"
        $null = New-WiberQueue $queue -Attempts 1
    }

    AfterEach {
        Get-WiberHandler | Unregister-WiberHandler
    }

    It 'reads cells under <Worker> with the options <Name>' -ForEach @(
        @{ Worker = 'de-DE'; Name = 'none'; Cells = @(
                'Amount|19,99|19.99', 'Amount|12.50|12.5', 'Amount|1.234,56|1234.56', 'Amount|1,234.56|1234.56', 'Amount|0,125|0.125'
                'Amount|1.234|1.234!', 'Amount|1,234|1234!', 'Amount|1,2,3|failed: Amount*', 'Amount|€12|failed: *Amount*', 'Real|-1,5E3|-1500'
                'Count|010|10', 'Count|2.500|2!', 'Count|2.000|2!', 'Count|1,5|2!', 'Count|2.5|2!', 'Count|2,0|2', 'Size|1.5KB|1536', 'Size|1.000.000|1000000'
                'Day|2026-03-04|2026-03-04', 'Day|04.03.2026|2026-03-04', 'Day|13.03.26 14:30|2026-03-13', 'Day|4. März 2026|2026-03-04'
                'Day|03/04/2026|2026-03-04!', 'Day|04-03-2026|2026-04-03!', 'Day|31.02.2026|failed: *Day*', 'Date|04.03.2026|2026-03-04'
                'Zoned|01.03.2026 00:30 +14:00|2026-03-01', 'Span|0:00:01,5|00:00:01.5000000', 'Text|19,99|19,99'
                'Prices|19,99|19.99', 'Paid|FALSCH|failed: Paid ''FALSCH'' must be True or False*') }
        @{ Worker = 'en-GB'; Name = 'none'; Cells = @(
                'Day|04/03/2026|2026-04-03!', 'Day|13/03/2026|2026-03-13', 'Day|13/03/26|2026-03-13', 'Day|03/03/2026|2026-03-03'
                'Day|04.03.2026|2026-04-03!', 'Amount|1,234|1234') }
        @{ Worker = 'en-US'; Name = 'none'; Cells = @(
                'Day|3/4/2026 1:00 PM|2026-03-04', 'Day|03-13-2026|2026-03-13', 'Day|04.03.2026|2026-04-03!', 'Day|13/03/26|failed: *Day*'
                'Amount|19,99|failed: Amount ''19,99''*-Culture*', 'Amount|1,23,456|123456', 'Ids|100,200|100200!', 'Ids|1,2|failed: Ids*array*'
                'Prices|19,99|failed: Prices*array*') }
        @{ Worker = 'fr-FR'; Name = 'none'; Cells = @(
                'Amount|1 234,56|1234.56', "Amount|1`u{202f}234,56|1234.56", "Count|1`u{a0}234|1234", 'Day|04/03/2026|2026-04-03!') }
        @{ Worker = 'en-US'; Name = '-Culture de-DE'; Options = @{ Culture = 'de-DE' }; Cells = @(
                'Amount|1.234|1234', 'Amount|1,234|1.234', 'Amount|12.50|12.5', 'Count|1,5|2!', 'Day|04/03/2026|2026-03-04'
                'Count|2.500|2500', 'Count|2.000|2000', 'Day|04.03.2026|2026-03-04', 'Day|04-03-2026|2026-03-04!'
                'Amount|1,2,3|failed: Amount*; write the cell as in de-DE*') }
        @{ Worker = 'de-DE'; Name = '-Culture en-US'; Options = @{ Culture = 'en-US' }; Cells = @(
                'Day|04.03.2026|2026-04-03!', 'Day|04/03/2026|2026-04-03', 'Day|03-13-2026|2026-03-13') }
        @{ Worker = 'en-US'; Name = '-Culture en-GB -Isolated'; Options = @{ Culture = 'en-GB'; Isolated = $true }; Cells = @(
                'Day|04/03/2026|2026-03-04', 'Count|2.5|2!') }
    ) {
        Register-Script typed.ps1 $Worker ($Options ?? @{})
        $wrong = foreach ($case in $Cells) {
            $column, $cell, $expected = $case.Split('|')
            $actual = Start-WiberJob $queue ([pscustomobject] @{ $column = $cell }) | Get-Outcome -Warning "^$column '$([regex]::Escape($cell))'"
            if ($actual -notlike $expected) { "$case, but got $actual" }
        }
        $wrong | Should -BeNullOrEmpty
    }

    It 'gets the values that Export-Csv wrote under <_>, or a warning' -ForEach 'en-US', 'en-GB', 'de-DE', 'fr-FR' {
        $values = @(19.99d, 1.234d, -1234567.5d | ForEach-Object { [pscustomobject] @{ Amount = $_ } }) +
            ([datetime[]] ('2026-03-04', '2026-03-13') | ForEach-Object { [pscustomobject] @{ Day = $_ } })
        $previous, [cultureinfo]::CurrentCulture = [cultureinfo]::CurrentCulture, $_
        try { $rows = $values | ForEach-Object { $_ | ConvertTo-Csv -UseCulture | ConvertFrom-Csv -UseCulture } }
        finally { [cultureinfo]::CurrentCulture = $previous }
        $expected = '19.99', '1.234', '-1234567.5', '2026-03-04', '2026-03-13'

        Register-Script typed.ps1 $_
        $rows | Start-WiberJob $queue | Get-Outcome | Where-Object { $_ -notin $expected -and $_ -notlike '*!' } | Should -BeNullOrEmpty
        Unregister-WiberHandler $queue
        Register-Script typed.ps1 '' @{ Culture = $_ }
        $rows | Start-WiberJob $queue | Get-Outcome | Should -Be $expected
    }

    It 'reads a first argument, a list and a JSON number by the same rule, and logs its warnings' {
        Register-Script typed.ps1 de-DE
        '19,99', @{ Ids = '1.000.000', '2' }, @{ Prices = '19,99', '2' }, @{ Count = 2.5 } | Start-WiberJob $queue | Get-Outcome |
            Should -Be '19.99', '1000000 2', '19.99 2', '2!'
        (Get-WiberHandler).Warnings.Text | Should -BeLike "Count '2.5' has a fraction*"
        { Register-Script typed.ps1 '' @{ Culture = 'german'; ErrorAction = 'Stop' } } | Should -Throw '*-Culture german is not*'
    }

    It 'reads a first argument for the parameter set that PowerShell chooses, among <Types> under <Worker>' -ForEach @(
        @{ Worker = 'en-US'; Types = 'int or string'; Cells = 'Smith, John|Second=Smith, John', '19,99|Second=19,99' }
        @{ Worker = 'de-DE'; Types = 'decimal or string[]'; Default = 'First'; Cells = , '19,99|Second=19,99' }
        @{ Worker = 'de-DE'; Types = 'decimal or datetime'; Default = 'First'; Cells = '19,99|First=19.99', '1.234|First=1.234!' }
        @{ Worker = 'de-DE'; Types = 'int or datetime'; Default = 'Second'; Cells = , '04.03.2026|Second=03/04/2026*' }
        @{ Worker = 'en-US'; Types = 'decimal or datetime'; Default = 'First'; Cells = , '19,99|failed: First ''19,99''*' }
        @{ Worker = 'de-DE'; Types = 'decimal or IO.FileInfo'; Cells = , '19,99|failed: *different values for -First and -Second*' }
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
            Start-WiberJob $queue $cell | Get-Outcome | Should -BeLike $expected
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
        Start-WiberJob $queue -InputObject @('17', '18') | Get-Outcome | Should -Be '17 18'
    }

    It 'reads a first argument for the parameter that receives the remaining arguments' {
        Set-Content job.ps1 '[CmdletBinding(PositionalBinding = $false)] param([Parameter(ValueFromRemainingArguments)] [decimal[]] $Prices) "$Prices"'
        Register-Script job.ps1 de-DE
        Start-WiberJob $queue '19,99' | Get-Outcome | Should -Be '19.99'
    }

    It 'runs for text that begins with a dash, but not with a parameter' {
        Set-Content job.ps1 'param($Pem, $Endpoint) $Pem'
        Register-Script job.ps1 ''
        $texts = "-----BEGIN KEY-----`nYQ==`n-----END KEY-----", '-c 3 host', '-w 5 host', '--verbose host', '---Pem'
        $texts | Start-WiberJob $queue | Get-Outcome | Should -Be $texts
        Start-WiberJob $queue '-x -Endpoint a' | Get-Outcome -Warning 'including -Endpoint' | Should -Be '-x -Endpoint a!'
    }

    It 'does not run for an argument line' {
        Set-Content job.ps1 '[CmdletBinding(SupportsShouldProcess)] param([string] $Reason, [Alias("Test")] [switch] $DryRun) $Reason'
        Register-Script job.ps1 ''
        $lines = '-Reason trial -DryRun', ' -dry', "`u{2013}Test:`$true", '-NoProfile -File "C:\job.ps1" -DryRun', '-WhatIf', @('-Reason', 'trial'),
            '--DryRun', '--reason=trial --dry-run', '-File job.ps1 --dry'
        $lines | Start-WiberJob $queue | Get-Outcome | Should -BeLike 'failed: the payload is an argument line*hashtable*'
        'trial -DryRun', 'trial --DryRun', 'trial --dry-run', '-5', '- a dry-run', 'a -x' | Start-WiberJob $queue |
            Get-Outcome -Warning 'including -DryRun' | Should -Be 'trial -DryRun!', 'trial --DryRun!', 'trial --dry-run!', '-5', '- a dry-run', 'a -x'
    }

    It 'loses no dry run without a word if it is <Kind>' -ForEach @(
        @{ Kind = 'advanced'; Script = 'param([Parameter()] [string] $Path, [int] $Days, [switch] $DryRun) $Path'
            Failed = '-Verbose -DryRun', '-v -dry', '-ea Stop -Days 3', '-Verbose', '-WhatIf'; Warned = 'a -WhatIf'; Silent = '-v host' }
        @{ Kind = 'simple'; Script = 'param([string] $Path, [int] $Days, [switch] $DryRun) $Path'; Failed = '-WhatIf', '-File job.ps1 -Confirm'
            Warned = '/var/log -Dry', '/Days:30 /DryRun', '-Verbose -DryRun'; Silent = '/var/log', '/days/30', '/d' }
        @{ Kind = 'aliased'; Script = 'param($Path, [Alias("dry-run")] [switch] $Test) $Path'; Failed = '-dry-run'; Warned = 'a --dry-run'; Silent = 'dry-run' }
        @{ Kind = 'reading $args'; Script = '$args'; Failed = '-WhatIf'; Warned = '-Days 30 -DryRun'; Silent = '-5 a-b' }
    ) {
        Set-Content job.ps1 $Script
        Register-Script job.ps1 ''
        $Failed | Start-WiberJob $queue | Get-Outcome | Should -BeLike 'failed: the payload is an argument line*'
        $Warned | Start-WiberJob $queue | Get-Outcome -Warning 'including -' | Should -Be $Warned.ForEach{ "$_!" }
        $Silent | Start-WiberJob $queue | Get-Outcome | Should -Be $Silent
    }

    It 'warns that a hashtable does not reach $args' {
        Set-Content job.ps1 '$args.Count'
        Register-Script job.ps1 ''
        Start-WiberJob $queue @{ DryRun = $true } | Get-Outcome -Warning 'runs without.*DryRun' | Should -Be '0!'
    }

    It 'reports a column that nearly matches, and lists the columns if none does' {
        Register-Script typed.ps1 ''
        'Amount (EUR)', 'amount_eur', 'Amounts', 'Country' | ForEach-Object { [pscustomobject] @{ Text = 'a'; $_ = '5' } } |
            Start-WiberJob $queue | Get-Outcome -Warning 'did you mean' | Should -Be 'a!', 'a!', 'a!', 'a'
        Start-WiberJob $queue ([pscustomobject] @{ 'Orders of March' = 'Amount' }) | Get-Outcome |
            Should -BeLike "failed: no property*; the payload has 'Orders of March'*"
    }
}
