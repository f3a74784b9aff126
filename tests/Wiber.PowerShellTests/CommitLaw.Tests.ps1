# A committed message was processed without a failure. Pipelines come from a seeded grammar of stages, failures and ways to write them,
# and the oracle is their own record of finished work. WIBER_PIPELINES sets their number, and WIBER_PIPELINE_SEED the first seed.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    0..3 | Send-WiberMessage orders

    $shell, $option = $IsWindows ? @('cmd', '/c') : @('sh', '-c')
    Set-Content TestDrive:/fails.ps1 'exit 3'
    Set-Content TestDrive:/nested.ps1 '& "$PSScriptRoot/fails.ps1"; $null = Get-Date'
    function Invoke-Failing { & $shell $option 'exit 1'; $null = Get-Date }
    function Get-Missing { [CmdletBinding()] param() Get-Item TestDrive:/missing }
    function Skip-Order { continue }

    # Each of these runs in place of one order's work.
    $failures = @(
        'throw "down"', 'Write-Error down', 'Get-Item TestDrive:/missing', '$null = 1 / $zero', '[int]::Parse("x")', 'Get-Missing'
        'Get-Item TestDrive:/missing 2>$null', 'Get-Item TestDrive:/missing -ErrorAction SilentlyContinue', 'Get-Missing -ea 0'
        '$quiet = @{ ErrorAction = "SilentlyContinue" }; Get-Item TestDrive:/missing @quiet'
        '& { $ErrorActionPreference = "SilentlyContinue"; Get-Item TestDrive:/missing }'
        'Get-Item TestDrive:/missing -ErrorAction SilentlyContinue -ErrorVariable e; Write-Error $e[0]'
        'try { throw "down" } catch { Write-Error $_ }', 'try { throw "down" } catch { throw }', 'Write-Error -Exception $known'
        'Write-Error down; foreach ($i in 1..3) { try { throw "caught" } catch { } }'
        '& $shell $option "exit 1"', '& $shell $option "exit 1" 2>$null | Out-Null', 'Invoke-Failing'
        '& $shell $option "exit 1"; & $shell $option "exit 0"', '& $shell $option "exit 1" || $(throw "down")'
        'TestDrive:/fails.ps1', 'TestDrive:/nested.ps1', 'TestDrive:/fails.ps1; & $shell $option "exit 0"'
        'New-Item TestDrive:/never -WhatIf', 'Skip-Order', 'break nowhere'
        '& $shell $option "exit 1"; $Error.Clear()', 'Get-Item TestDrive:/missing; $Error.Clear()'
        '& { $ErrorActionPreference = "Ignore"; & $shell $option "exit 1" }'
    )

    # Each of these precedes every order's work, and is not a failure.
    $handled = @(
        '', '', '$Error.Clear()', 'Get-Item TestDrive:/missing -ErrorAction Ignore', 'try { throw "caught" } catch { }', '& $shell $option "exit 0"'
        '$quiet = @{ ErrorAction = "Ignore" }; Get-Item TestDrive:/missing @quiet'
        'try { Get-Item TestDrive:/missing -ErrorAction Stop } catch { }', 'TestDrive:/fails.ps1 || $null'
        'TestDrive:/fails.ps1; if ($LASTEXITCODE -ne 3) { throw }'
        '& { $PSNativeCommandUseErrorActionPreference = $false; & $shell $option "exit 1" }'
        'try { $ErrorActionPreference = "Stop"; & $shell $option "exit 1" } catch { } finally { $ErrorActionPreference = $preference }'
    )
    $sources = @(
        @('Receive-WiberMessage @from') * 5
        'Receive-WiberMessage @from -Wait', '& { Receive-WiberMessage @from }', 'Receive-WiberMessage @from -ErrorAction Stop'
    )
    $stages = @(
        'Where-Object { $_.Offset -ge 0 }', 'Select-Object Offset', 'Select-Object -First 4', 'ForEach-Object { $_ }', '& { process { $_ } }'
        'ForEach-Object { $copy = $_; Write-Output $copy }', 'ForEach-Object { [pscustomobject] @{ Offset = $_.Offset.ToString() } }'
        'ForEach-Object { $_ | Select-Object Offset | ConvertTo-Json | ConvertFrom-Json }', '& { $input }'
        'Sort-Object Offset', 'Select-Object -Last 4', 'Tee-Object -Variable copies'
    )

    # INPUT stands for the source and its stages, and WORK for the statements that process $order.
    $forms = @(
        'INPUT | ForEach-Object { $order = $_; WORK }'
        'INPUT | % { $order = $_; WORK } | Out-Null'
        '$results = INPUT | ForEach-Object { $order = $_; WORK; $order }'
        'INPUT | ForEach-Object { } { $order = $_; WORK }'
        'INPUT | & { process { $order = $_; WORK } }'
        'filter Save-Order { $order = $_; WORK }; INPUT | Save-Order'
        'function Save-Order([Parameter(ValueFromPipeline)] [object] $order) { process { WORK } }; INPUT | Save-Order'
        'function Save-Order([object] $order) { WORK }; INPUT | ForEach-Object { Save-Order $_ }'
        'function Save-Order { foreach ($order in $input) { WORK } }; INPUT | Save-Order'
        '$all = @(); INPUT | ForEach-Object { $all += $_ } -End { foreach ($order in $all) { WORK } }'
        '$all = @(); INPUT | ForEach-Object $null { $all += $_ } { foreach ($order in $all) { WORK } }'
        '$all = @(); INPUT | ForEach-Object -Begin $null -Process { $all += $_ }, { foreach ($order in $all) { WORK } }'
        'foreach ($order in INPUT) { WORK }'
        '$orders = INPUT; $orders | ForEach-Object { $order = $_; WORK }'
        '@(INPUT *>&1).ForEach{ $order = $_; WORK }'
    )

    function New-Case([int] $Seed) {
        $random = [Random]::new($Seed)
        function Select-One([string[]] $Choices) { $Choices[$random.Next($Choices.Count)] }

        $source = Select-One $sources
        $endless = $source -like '*-Wait'
        $pipeline = @($source; if ($endless) { 'Select-Object -First 4' }; for ($i = $random.Next(3); $i; $i--) { Select-One $stages }) -join ' | '
        $form = Select-One $forms
        $failure = $random.Next(3) ? (Select-One $failures) : ''

        # Inside a loop, continue is how a script skips an order on purpose.
        if ($failure -eq 'Skip-Order' -and $form -match 'foreach \(') { $failure = 'throw "down"' }
        $work = "$(Select-One $handled); if ([int] `$order.Offset -eq $($failure ? $random.Next(4) : -1)) { $failure } " +
            'else { $null = $finished.Add($order.Offset) }'
        @{
            Fails     = [bool] $failure
            IsCollect = $form -match 'in INPUT|orders = INPUT|@\(INPUT'
            Script    = "`$ErrorActionPreference = `$preference = '$(Select-One Continue, Stop)'; " + $form.Replace('INPUT', $pipeline).Replace('WORK', $work)
        }
    }

    # Returns the errors. The loop catches a break.
    function Invoke-Case([string] $Script) {
        $errors = [Collections.Generic.List[object]]::new()
        $zero, $known = 0, [InvalidOperationException]::new('known')
        Write-Error -Exception $known -ErrorAction SilentlyContinue
        :nowhere foreach ($once in 1) {
            try { & ([scriptblock]::Create($Script)) 2>&1 3>$null | ForEach-Object { if ($_ -is [Management.Automation.ErrorRecord]) { $errors.Add($_) } } }
            catch { $errors.Add($_) }
        }
        $errors
    }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'A generated pipeline' {
    It 'commits only the orders that it has finished, and all of them if none fails' {
        $first, $count = [int] $env:WIBER_PIPELINE_SEED, [int] ($env:WIBER_PIPELINES ?? 60)
        $outcomes = foreach ($seed in $first..($first + $count - 1)) {
            $case = New-Case $seed
            $from = @{ Topic = 'orders'; Group = "seed-$seed" }
            $finished = [Collections.Generic.HashSet[int]]::new()
            $errors = Invoke-Case $case.Script
            $group = Get-WiberConsumerGroup $from.Group -ErrorAction Ignore
            $committed = [int] $group.Partitions.Offset
            $group | Where-Object { $_ } | Remove-WiberConsumerGroup -Confirm:$false

            if ($committed -and (0..($committed - 1)).Where{ $_ -notin $finished }) { "WRONG: seed $seed lost work: $($case.Script)" }
            elseif ($errors.FullyQualifiedErrorId -like 'UnsafePipeline,*') {
                $case.Fails ? 'failing, refused' : $case.IsCollect ? 'no failure, collects, refused' : 'harmless, refused'
            }
            elseif ($case.Fails) { 'failing, stopped' }
            elseif ($committed -eq 4 -and -not $errors) { 'harmless, committed' }
            else { "WRONG: seed $seed committed $committed without a failure ($errors): $($case.Script)" }
        }

        $outcomes -notlike 'WRONG*' | Group-Object -NoElement | ForEach-Object { Write-Host "$($_.Count) $($_.Name)" }
        $outcomes -like 'WRONG*' -join "`n" | Should -BeNullOrEmpty
        $outcomes | Should -Contain 'harmless, committed'
        $outcomes | Should -Contain 'failing, stopped'
    }
}
