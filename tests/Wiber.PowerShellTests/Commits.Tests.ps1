# No message is committed before its work is done, whatever the shape of the pipeline.

BeforeDiscovery {
    # Each shape reads six orders. While the database is down, the work fails from the fourth on, and the first Kept stay committed.
    $streaming = @(
        { Receive-WiberMessage @from | ForEach-Object { Save-Order $_ } }
        { Receive-WiberMessage @from | Save-Order }
        { Receive-WiberMessage @from | Save-Filtered }
        { Receive-WiberMessage @from | & { process { Save-Order $_ } } }
        { rcwm @from | Where-Object Payload | Select-Object Offset | each { Save-Order $_ } | Out-Null }
        { Receive-WiberMessage @from | Select-Object -First 6 | Save-Order }
        { Receive-WiberMessage @from -Wait -MaxMessages 6 | ForEach-Object -Begin { } -Process { Save-Order $_ } | Format-Table }
        { $saved = Receive-WiberMessage @from | ForEach-Object { Save-Order $_; $_ }; $saved }
        { Get-Order | Save-Order }
        { Get-Order | Select-Object -First 6 | Save-Order }
        { & { Receive-WiberMessage @from } | ForEach-Object { Save-Order $_ } }
        { & { Receive-WiberMessage @from | Save-Order } | Sort-Object }
        { Receive-WiberMessage @from | Tee-Object TestDrive:/copy.txt | Save-Order }
        { Receive-WiberMessage @from | ForEach-Object { if (Test-Down $_) { Write-Error 'down' } else { Save-Order $_ } } }
        { Receive-WiberMessage @from | ForEach-Object { if (Test-Down $_) { Get-Item TestDrive:/missing } else { Save-Order $_ }; 'next' } }
        { Receive-WiberMessage @from | ForEach-Object { try { Save-Order $_ } catch { Write-Error -ErrorRecord $_ } } }
        { Receive-WiberMessage @from | Save-Reported -ErrorAction SilentlyContinue }
        { Receive-WiberMessage @from | ForEach-Object { try { Get-Item TestDrive:/missing -ErrorAction Stop } catch { $null = $_ }; Save-Order $_ } }
        { Receive-WiberMessage @from | TestDrive:/streams.ps1 }
        { Receive-WiberMessage @from | ForEach-Object { TestDrive:/charge.ps1 $_ } }
        { Receive-WiberMessage @from | ForEach-Object { TestDrive:/charge.ps1 @{ Offset = 9 } -Fail || $null; Save-Order $_ } }
        { Receive-WiberMessage @from | ForEach-Object { TestDrive:/charge.ps1 @{ Offset = 9 } -Fail || TestDrive:/charge.ps1 $_ } }
        { Receive-WiberMessage @from | ForEach-Object { Set-Alias pay TestDrive:/charge.ps1; & pay @{ Offset = 9 } -Fail || $null; Save-Order $_ } }
        { Receive-WiberMessage @from | ForEach-Object { Get-Missing -ErrorAction Ignore; Save-Order $_ } }
        { Receive-WiberMessage @from | ForEach-Object { $options = @{ ErrorAction = 'Ignore' }; Get-Item TestDrive:/missing @options; Save-Order $_ } }
        { Receive-WiberMessage @from | ForEach-Object { $options = @{ ErrorAction = 'SilentlyContinue' }; Save-Reported $_ @options } }
        { Receive-WiberMessage @from | ForEach-Object { $ErrorActionPreference = 'SilentlyContinue'; Save-Reported $_ } }
        { Receive-WiberMessage @from | ForEach-Object { Save-Rehearsed $_ } }
        { Receive-WiberMessage @from | Save-Rehearsed }
        { Receive-WiberMessage @from | ForEach-Object { $WhatIfPreference = Test-Down $_; Save-Guarded $_ } }
        { Receive-WiberMessage @from | ForEach-Object { $options = @{ WhatIf = Test-Down $_ }; Save-Guarded $($_ | Write-Output) @options } }
        { foreach ($order in Receive-WiberMessage @from -ManualCommit) { Save-Order $order; $order.Commit() } }
    ) | ForEach-Object { @{ Shape = $_; Kept = 3 } }
    $collecting = @(
        { Receive-WiberMessage @from | Sort-Object Offset | Save-Order }
        { Receive-WiberMessage @from | Sort-Object Offset | Save-Reported }
        { Receive-WiberMessage @from | Sort-Object Offset | Save-Rehearsed }
        { Receive-WiberMessage @from | Sort-Object Offset | ForEach-Object { if (Test-Down $_) { break }; Save-Order $_ } }
        { Receive-WiberMessage @from | Sort-Object Offset | ForEach-Object { try { throw 'handled' } catch { $null = $_ }; Save-Order $_ } }
        { Receive-WiberMessage @from | Group-Object Key | ForEach-Object { $_.Group | Save-Order } }
        { Receive-WiberMessage @from | Select-Object -Last 6 | Save-Order }
        { Receive-WiberMessage @from -Wait | Select-Object -First 6 | Sort-Object Offset | Save-Order }
        { Receive-WiberMessage @from | Select-Object Offset | ConvertTo-Json | ConvertFrom-Json | Save-Order }
        { Receive-WiberMessage @from | Format-Table Offset -HideTableHeaders | Out-String | ForEach-Object { -split $_ } | Save-Number }
        { Receive-WiberMessage @from | ForEach-Object -Begin { $all = @() } -Process { $all += $_ } -End { $all | Save-Order } }
        { Receive-WiberMessage @from | ForEach-Object { $all = @() } { $all += $_ } { $all | Save-Order } }
        { Receive-WiberMessage @from | ForEach-Object $null { $all += @($_) } { $all | Save-Order } }
        { Receive-WiberMessage @from | Save-Batch }
        { Receive-WiberMessage @from | Save-Input }
        { Receive-WiberMessage @from | & { foreach ($order in $input) { if (Test-Down $order) { break outer }; Save-Order $order } } }
        { Receive-WiberMessage @from | Invoke-Proxy }
    ) | ForEach-Object { @{ Shape = $_; Kept = 0 } }
    $refused = @(
        { foreach ($order in Receive-WiberMessage @from) { Save-Order $order } }
        { $orders = Receive-WiberMessage @from; $orders | Save-Order }
        { $orders = Get-Order; $orders | Save-Order }
        { (Receive-WiberMessage @from) | Save-Order }
        { $(Receive-WiberMessage @from | Where-Object Payload | Sort-Object Offset) | Save-Order }
        { @(Receive-WiberMessage @from | ForEach-Object Offset) | Save-Number }
        { foreach ($order in Receive-WiberMessage @from | ForEach-Object { $_ }) { Save-Order $order } }
        { $orders = Receive-WiberMessage @from | ForEach-Object { $_.GetText() | ConvertFrom-Json }; $orders | Save-Number }
        { $orders = Receive-WiberMessage @from | & { process { $_ } }; $orders | Save-Order }
        { $orders = Receive-WiberMessage @from *>&1; $orders | Save-Order }
        { Receive-WiberMessage @from -Wait | Out-File TestDrive:/orders.txt }
        { Receive-WiberMessage @from -Wait | Add-Content TestDrive:/orders.txt }
        { Receive-WiberMessage @from -Wait > TestDrive:/orders.txt }
        { Receive-WiberMessage @from | TestDrive:/save.ps1 }
        { Receive-WiberMessage @from | TestDrive:/exits.ps1 }
        { $json = Receive-WiberMessage @from | ConvertTo-Json; $json }
        { Receive-WiberMessage @from -OutVariable orders | Out-Null; $orders | Save-Order }
        { Receive-WiberMessage @from | Tee-Object -Variable orders | Out-Null; $orders | Save-Order }
        { $orders = Receive-WiberMessage @from | Compare-Object -ReferenceObject 1 -PassThru; $orders | Save-Order }
        { Receive-WiberMessage @from | Set-Variable orders | Out-Default; $orders | Save-Order }
        { & { Receive-WiberMessage @from | Tee-Object -Variable orders | Out-Null; $orders } | Save-Order }
        { & { Receive-WiberMessage @from | Set-Variable orders; $orders } | Save-Order }
        { function Save-Last { param([Parameter(ValueFromPipeline)] $Order) Save-Order $Order }; Receive-WiberMessage @from | Save-Last }
        { function Save-None($Order) { Save-Order $Order }; Receive-WiberMessage @from | Save-None }
        { Receive-WiberMessage @from -OutBuffer 10 | Save-Order }
        { Get-Order -OutBuffer 10 | Save-Order }
        { Get-Order | Sort-Object Offset | Save-Order }
        { & { Receive-WiberMessage @from | ForEach-Object { $_ } } | Save-Batch }
        { Receive-WiberMessage @from -Wait | Sort-Object Offset | Save-Order }
        { Receive-WiberMessage @from | Sort-Object Offset | Select-Object -First 2 | Save-Order }
        { Receive-WiberMessage @from | ForEach-Object { $_; Save-Order $_ } | Select-Object -First 2 }
        { Receive-WiberMessage @from | ForEach-Object -Parallel { } -AsJob }
        { Receive-WiberMessage @from | & { end { $input | Save-Order } clean { Get-Date } } }
        { Receive-WiberMessage @from | & { process { $_ } clean { $null = Get-Date } } | Save-Input }
        { Receive-WiberMessage @from | ForEach-Object -Parallel { Remove-Item $_.Payload 2>$null } }
        { Receive-WiberMessage @from | Sort-Object Offset | Save-Guarded -Confirm }
        { Receive-WiberMessage orders -Queue $from.Group | Sort-Object Offset | Save-Order }
        {
            $shell = [powershell]::Create('CurrentRunspace').AddCommand('Receive-WiberMessage').AddParameters($from)
            try { $shell.Invoke() | Save-Order } finally { $shell.Dispose() }
        }
    )
}

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    [string[]] (0..5) | Send-WiberMessage orders
    Set-Alias each ForEach-Object
    Set-Content TestDrive:/save.ps1 'foreach ($order in $input) { if (Test-Down $order) { exit 1 }; Save-Order $order }'
    Set-Content TestDrive:/streams.ps1 'param([Parameter(ValueFromPipeline)] [object] $Order) process { Save-Order $Order }'
    Set-Content TestDrive:/exits.ps1 'param([Parameter(ValueFromPipeline)] [object] $Order) process { Save-Order $Order; exit }'
    Set-Content TestDrive:/charge.ps1 'param([object] $Order, [switch] $Fail) if ($Fail -or (Test-Down $Order)) { exit 1 }; Save-Order $Order'
    $program = $IsWindows ? @('cmd', '/c') : @('sh', '-c')

    function Test-Down([object] $Order) { $database.IsDown -and $Order.Offset -ge 3 }
    function Get-Missing { [CmdletBinding()] param() Get-Item TestDrive:/missing }
    function Get-Order { [CmdletBinding()] param() Receive-WiberMessage @from }
    function Save-Order([Parameter(ValueFromPipeline)] [object] $Order) {
        process {
            if (Test-Down $Order) { throw 'down' }
            $database.Saved.Add($Order.Offset)
        }
    }
    function Save-Reported([Parameter(ValueFromPipeline)] [object] $Order) {
        process { try { Save-Order $Order } catch { $PSCmdlet.WriteError($_) } }
    }
    function Save-Guarded {
        [CmdletBinding(SupportsShouldProcess)]
        param([Parameter(ValueFromPipeline)] [object] $Order)
        process { if ($PSCmdlet.ShouldProcess($Order.Offset)) { Save-Order $Order } }
    }
    function Save-Rehearsed([Parameter(ValueFromPipeline)] [object] $Order) {
        process { if (Test-Down $Order) { Save-Guarded $Order -WhatIf } else { Save-Guarded $Order } }
    }
    function Save-Batch([Parameter(ValueFromPipeline)] [object] $Order) {
        begin { $all = @() }
        process { $all += $Order }
        end { $all | Save-Order }
    }
    function Invoke-Proxy([Parameter(ValueFromPipeline)] [object] $Order) {
        begin { $steps = { Save-Batch }.GetSteppablePipeline(); $steps.Begin($PSCmdlet) }
        process { $steps.Process($Order) }
        end { $steps.End() }
    }
    function Save-Input { $input | Save-Order }
    filter Save-Filtered { Save-Order $_ }
    filter Save-Number { Save-Order @{ Offset = [long] $_ } }

    # Returns the errors. The loop catches a break.
    function Invoke-Shape([scriptblock] $Shape) {
        $ErrorActionPreference = 'Continue'
        :outer foreach ($once in 1) {
            try { (& $Shape 2>&1).Where{ $_ -is [Management.Automation.ErrorRecord] } } catch { $_ }
        }
    }
    function Get-Committed { (Get-WiberConsumerGroup $from.Group).Partitions.Offset ?? 0 }
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'A consumer' {
    BeforeEach {
        $from = @{ Topic = 'orders'; Group = "$(New-Guid)" }
        $database = @{ IsDown = $true; Saved = [Collections.Concurrent.ConcurrentBag[long]]::new() }
    }

    It 'commits <Kept> orders if the fourth fails, and all if none fails: <Shape>' -ForEach ($streaming + $collecting) {
        $errors = Invoke-Shape $Shape
        $database.Saved | Sort-Object | Should -Be 0, 1, 2 -Because "$errors"
        Get-Committed | Should -Be $Kept
        if ("$Shape" -notmatch 'break') { $errors | Should -Not -BeNullOrEmpty }

        $from.Group = "$(New-Guid)"
        $database.IsDown = $false
        $database.Saved.Clear()
        Invoke-Shape $Shape | Should -BeNullOrEmpty
        $database.Saved | Sort-Object | Should -Be (0..5)
        Get-Committed | Should -Be 6
    }

    It 'refuses before it joins: <_>' -ForEach $refused {
        $remedy = "$_" -match '-Queue' ? '*-ManualCommit*each one.' : '*-ManualCommit*-AtMostOnce*'
        "$(Invoke-Shape $_)" | Should -BeLike $remedy
        Get-WiberConsumerGroup "$($from.Group)*" | Should -BeNullOrEmpty
    }

    It 'commits what it displays, discards or exports: <_>' -ForEach @(
        { Receive-WiberMessage @from | Sort-Object Offset | Out-Default }
        { Receive-WiberMessage @from | Out-Null }
        { Receive-WiberMessage @from | Format-Table > TestDrive:/orders.txt }
        { Receive-WiberMessage @from | Export-Csv TestDrive:/orders.csv }
        { Receive-WiberMessage @from | ForEach-Object { $_.Payload } | Add-Content TestDrive:/orders.txt }
        { Receive-WiberMessage @from -Wait -MaxMessages 6 > $null }
        { $count = 0; Receive-WiberMessage @from | ForEach-Object { $count++ } }
    ) {
        Invoke-Shape $_ | Should -BeNullOrEmpty
        Get-Committed | Should -Be 6
    }

    It 'allows exit codes only for the message whose block says so, and restores the session' {
        $shape = {
            Receive-WiberMessage @from | ForEach-Object {
                if ($_.Offset -lt 3) { $PSNativeCommandUseErrorActionPreference = $false }
                & $program[0] $program[1] 'exit 7'
            }
        }
        "$(Invoke-Shape $shape)" | Should -BeLike '*orders`[0`]@3*exit code: 7*'
        Get-Committed | Should -Be 3
        $LASTEXITCODE, $PSNativeCommandUseErrorActionPreference | Should -Be 7, $false
        (Get-Variable LASTEXITCODE -Scope Global).GetType() | Should -Be ([psvariable])
    }

    It 'commits nothing if the program of its pipeline fails after a block has allowed exit codes' {
        $shape = {
            Receive-WiberMessage @from | Sort-Object Offset | ForEach-Object { $PSNativeCommandUseErrorActionPreference = $false; $_.Payload } |
                & $program[0] $program[1] ($IsWindows ? 'more > nul & exit 7' : 'cat > /dev/null; exit 7')
        }
        "$(Invoke-Shape $shape)" | Should -BeLike '*not committed*exited with 7*'
        Get-Committed | Should -Be 0
    }

    It 'commits nothing after <_>' -ForEach @(
        { Get-Item TestDrive:/missing 2>$null; $Error.Clear() }
        { Get-Item TestDrive:/missing -ErrorAction SilentlyContinue; $Error.Remove($Error[0]) }
        { & $program[0] $program[1] 'exit 1'; $Error.Clear() }
        { $ErrorActionPreference = 'Ignore'; & $program[0] $program[1] 'exit 1' }
    ) {
        $block = [scriptblock]::Create("`$ErrorActionPreference = 'Continue'; $_")
        { Receive-WiberMessage @from | ForEach-Object $block 2>$null } | Should -Throw -ErrorId 'NotCommitted,*'
        Get-Committed | Should -Be 0
    }

    It 'leaves each error in $Error once' {
        $Error.Clear()
        Receive-WiberMessage @from -MaxMessages 1 | ForEach-Object { try { & { & { throw 'inside' } } } catch { $null = $_ }; Save-Order $_ }
        try { throw 'after' } catch { $null = $_ }
        "$Error" | Should -Be 'after inside'
    }

    It 'reports unread work although the script silences errors' {
        $lines = Invoke-PowerShell "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)'
            `$ErrorActionPreference = 'SilentlyContinue'; Receive-WiberMessage orders -Group $($from.Group) | ForEach-Object { Get-Item missing }" 2>&1
        "$lines" | Should -BeLike '*receiving stopped at*'
    }

    It 'sees an error that is already the newest in $Error' {
        $failure = [InvalidOperationException]::new('down')
        Write-Error -Exception $failure -ErrorAction SilentlyContinue
        "$(Invoke-Shape { Receive-WiberMessage @from | ForEach-Object { Write-Error -Exception $failure } })" | Should -BeLike '*stopped at*'
        Get-Committed | Should -Be 0
    }

    It 'commits no row that is missing from its file: <_>' -ForEach @(
        { Receive-WiberMessage @from | ForEach-Object { Save-Order $_; $_ } | Select-Object Offset | Out-File TestDrive:/rows.txt }
        { Receive-WiberMessage @from | Select-Object Offset | Where-Object { Save-Order $_; $true } > TestDrive:/rows.txt }
    ) {
        Invoke-Shape $_ | Should -BeLike down
        Get-Committed | Should -Be 0
    }

    It 'reports that <Jump> has left messages unread <Option>' -ForEach @(
        @{ Jump = 'continue'; Option = ''; Code = 1 }
        @{ Jump = 'continue'; Option = '-ManualCommit'; Code = 1 }
        @{ Jump = 'break'; Option = ''; Code = 1 }
        @{ Jump = 'exit'; Option = ''; Code = 0 }
    ) {
        $lines = Invoke-PowerShell "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)'
            Receive-WiberMessage orders -Group $($from.Group) $Option | ForEach-Object { $Jump }; 'continued'" 2>&1
        "$lines" | Should -BeLike "*$Jump*the pipeline*"
        $LASTEXITCODE | Should -Be $Code
        Get-Committed | Should -Be 0
    }

    It 'of a <_> fails before it joins if the topic does not exist' -ForEach 'Group', 'Queue' {
        $misspelled = @{ Topic = 'ordres'; $_ = $from.Group }
        { Receive-WiberMessage @misspelled -ErrorAction Stop | Out-Null } | Should -Throw -ErrorId 'UnknownTopic,*'
        Get-WiberConsumerGroup "$($from.Group)*" | Should -BeNullOrEmpty
        if ($_ -eq 'Group') { Receive-WiberMessage @misspelled -Wait -Timeout 100ms -ErrorAction Stop | Out-Null }
    }

    It 'finds the topic of a queue that has no job yet' {
        New-WiberQueue unused | Out-Null
        Receive-WiberMessage unused -Queue unused -ManualCommit -ErrorAction Stop | Should -BeNullOrEmpty
    }

    It 'leaves a job whose block wrote an error' {
        New-PlainQueue $from.Group orders
        { Receive-WiberMessage orders -Queue $from.Group | Save-Reported -ErrorAction SilentlyContinue } |
            Should -Throw '*orders`[0`]@3*wrote an error: down*-ErrorAction Ignore*' -ErrorId 'NotCommitted,*'
        (Receive-WiberMessage orders -Queue $from.Group -ManualCommit).Offset | Should -Be 3, 4, 5
    }

    It 'stops at a silenced error, and names what to write: <_>' -ForEach @(
        { Get-Item TestDrive:/missing -ErrorAction SilentlyContinue }
        { $options = @{ ErrorAction = 'SilentlyContinue' }; Get-Item TestDrive:/missing @options }
        { Get-Missing -ErrorAction SilentlyContinue }
        { $ErrorActionPreference = 'SilentlyContinue'; Get-Item TestDrive:/missing }
        { Get-Item TestDrive:/missing 2>$null }
    ) {
        $work = $_
        "$(Invoke-Shape { Receive-WiberMessage @from | ForEach-Object { & $work } })" | Should -BeLike '*-ErrorAction Ignore*'
        Get-Committed | Should -Be 0
    }

    It 'sees the failure of a statement in a script without try, with the preference <_>' -ForEach 'Continue', 'SilentlyContinue', 'Ignore' {
        $lines = Invoke-PowerShell "Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$($cluster.Config)'
            Receive-WiberMessage orders -Group $($from.Group) | ForEach-Object { `$ErrorActionPreference = '$_'; 6 / (3 - `$_.Offset); 'continued' }" 2>&1
        Get-Committed | Should -Be 3
        $LASTEXITCODE | Should -Be 1 -Because "$lines"
    }

    It 'keeps the start of a new group if the pipeline fails' {
        New-WiberTopic late | Out-Null
        Send-WiberMessage late old
        $consumer = Start-Pipeline $cluster.Config ("Receive-WiberMessage late -Group $($from.Group) -From Latest -Wait -MaxMessages 1 | " +
            'Sort-Object | ForEach-Object { throw $_.Offset }')
        Wait-Until { Send-WiberMessage late new; $consumer.Running.IsCompleted } -For 'the failure'
        $failed = [long] $consumer.Shell.InvocationStateInfo.Reason.Message
        $null = Stop-Pipeline $consumer
        $failed | Should -BeGreaterThan 0
        Get-Committed | Should -Be $failed
    }

    It 'does not restore the letter of a cancelled job' {
        New-WiberQueue doomed -Attempts 1 | Out-Null
        Start-WiberJob doomed 1 | Out-Null
        Receive-WiberMessage doomed -Queue doomed | Deny-WiberMessage -Reason no
        $letter = Get-WiberDeadLetter doomed
        Get-WiberJob doomed -State Dead | Stop-WiberJob -Confirm:$false
        { $letter | Restore-WiberDeadLetter -ErrorAction Stop } | Should -Throw '*cancelled job*Start-WiberJob'
    }

    It 'does not commit by hand what it could not forward, after it has left the group' {
        New-WiberTopic narrow -Partitions 1 | Out-Null
        $orders = Receive-WiberMessage @from -ManualCommit
        Invoke-Shape { $orders | ForEach-Object { 'x'; $_.Commit() } | Send-WiberMessage narrow -Partition 9 } | Should -Not -BeNullOrEmpty
        Get-Committed | Should -Be 0
        $orders | ForEach-Object { 'x'; $_.Commit() } | Send-WiberMessage narrow
        Get-Committed | Should -Be 6
    }

    It 'finishes only the message that is completed' {
        Receive-WiberMessage @from -ManualCommit | Where-Object Offset -NE 2 | Sort-Object Offset -Descending | Complete-WiberMessage
        Get-Committed | Should -Be 2
    }
}
