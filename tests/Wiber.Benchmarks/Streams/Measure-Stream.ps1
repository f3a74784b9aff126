<#
.SYNOPSIS
    Times each cmdlet and CLI command that takes or returns a stream.
.DESCRIPTION
    Each series runs on a new cluster, and its steps use the messages or jobs of the earlier ones. A step fails unless it has handled
    every item. WIBER_MODULE, WIBER_NODE and WIBER_CONSOLE select the programs.
.EXAMPLE
    ./Measure-Stream.ps1 -Count 10, 1000000 | Format-Table
#>
#Requires -Version 7.6
[CmdletBinding()]
param(
    [int[]] $Count = (10, 10000),

    # Flat has 4 properties, Wide has 100, Nested has three levels and a list, and Large has 100 KB of text.
    [ValidateSet('Flat', 'Wide', 'Nested', 'Large')]
    [string[]] $Shape = 'Flat',

    [string[]] $Series = '*',

    # The last four series need a commit, a reply or a process for few items. They stop after this many, while the cluster holds all.
    [int] $SlowLimit = 5000
)

$ErrorActionPreference = 'Stop'
$WarningPreference = $ProgressPreference = 'SilentlyContinue'
$ConfirmPreference = 'None'
Import-Module $env:WIBER_MODULE

function New-Row([string] $Kind) {
    $row = [ordered] @{ Number = 7; Customer = 'ana'; Total = 12.5; City = 'Berlin' }
    switch ($Kind) {
        Wide { 5..100 | ForEach-Object { $row["Column$_"] = "value $_" } }
        Nested { $row.Lines = 1..5 | ForEach-Object { [pscustomobject] @{ Item = @{ Name = "item $_"; Tags = 'a', 'b' }; Due = Get-Date } } }
        Large { $row.Text = 'lorem ipsum ' * 8500 }
    }
    [pscustomobject] $row
}

# One object is repeated, so that the input costs neither memory nor time.
function Get-Row { [Linq.Enumerable]::Repeat[object]($row, $items) }

# Returns the number of lines that the CLI prints. A shell redirects its streams, because PowerShell's pipes are slower than the CLI.
function Invoke-Cli([string] $Arguments) {
    sh -c "`"`$WIBER_CONSOLE`" $Arguments > out.txt 2> error.txt"
    if ($LASTEXITCODE) { throw "wiber ${Arguments}: $(Get-Content error.txt -Tail 3)" }
    [int] (sh -c 'wc -l < out.txt')
}

function Get-Stored([string] $Topic) { ((Get-WiberTopic $Topic).Partitions.EndOffset | Measure-Object -Sum).Sum }

function Measure-Item { begin { $seen = 0 } process { $seen++ } end { $seen } }

# The block returns how many items it has handled, or else Check does, outside the measured time.
function Measure-Step([string] $Name, [scriptblock] $Block, [scriptblock] $Check) {
    $clock = [Diagnostics.Stopwatch]::StartNew()
    $handled = & $Block
    $seconds = $clock.Elapsed.TotalSeconds
    if ($Check) { $handled = & $Check }
    if ($handled -lt $items) { Write-Error "$Name handled $handled of $items items" }
    [pscustomobject] @{ Step = $Name; Shape = $kind; Items = $stored; Handled = $items; Ms = [int] ($seconds * 1000); PerSecond = [int] ($items / $seconds) }
}

function Add-DeadJob([string] $Queue) {
    $null = New-WiberQueue $Queue
    $null = Invoke-Cli "queue start $Queue < rows.txt"
    Measure-Step 'Deny-WiberMessage' { Receive-WiberMessage $Queue -Queue $Queue -MaxMessages $items | Deny-WiberMessage -Reason test } {
        Get-Stored "$Queue.dead"
    }
}

$all = [ordered] @{
    send = {
        Measure-Step 'Send-WiberMessage' { Get-Row | Send-WiberMessage a } { Get-Stored a }
        Measure-Step 'Send-WiberMessage -Key { }' { Get-Row | Send-WiberMessage b -Key { $_.Customer } } { Get-Stored b }
        Measure-Step 'Send-WiberMessage -Delay -PassThru' { Get-Row | Send-WiberMessage c -Delay 1h -PassThru | Measure-Item }
    }
    receive = {
        $null = Invoke-Cli 'send a --content-type application/json < rows.txt'
        Measure-Step 'Receive-WiberMessage' { Receive-WiberMessage a | Measure-Item }
        Measure-Step 'Receive-WiberMessage, payloads' { Receive-WiberMessage a | & { process { $_.Payload.Customer } } | Measure-Item }
        Measure-Step 'Receive-WiberMessage -Group' { Receive-WiberMessage a -Group g | Out-Null } { $items - (Get-WiberConsumerGroup g).Lag }
        Measure-Step 'Receive-WiberMessage | Send-WiberMessage' { Receive-WiberMessage a | Send-WiberMessage b } { Get-Stored b }
        Measure-Step 'Get-WiberMessage -Text' { Get-WiberMessage a -Text berlin | Measure-Item }
    }
    cli = {
        Measure-Step 'wiber send' { Invoke-Cli 'send a --content-type application/json < rows.txt' } { Get-Stored a }
        Measure-Step 'wiber receive' { Invoke-Cli 'receive a' }
        Measure-Step 'wiber receive --group' { Invoke-Cli "receive a --group g --max $items" }
        Measure-Step 'wiber history' { Invoke-Cli "history a $items" }
        Measure-Step 'wiber receive --json' { Invoke-Cli 'receive a --json' }
        Move-Item out.txt messages.txt -Force
        Measure-Step 'wiber send --ndjson' { Invoke-Cli 'send b --ndjson < messages.txt' } { Get-Stored b }
    }
    mirror = {
        $null = Invoke-Cli 'send a --content-type application/json < rows.txt'
        $target = Start-WiberCluster -Ephemeral -PassThru
        try {
            Measure-Step 'wiber mirror' { Invoke-Cli "mirror --from '$env:WIBER_CONFIG' --to '$($target.Config)'" } { Get-Stored a }
        }
        finally { $null = $target | Stop-WiberCluster }
    }
    jobs = {
        $null = New-WiberQueue q
        Measure-Step 'Start-WiberJob' { Get-Row | Start-WiberJob q | Measure-Item }
        Measure-Step 'Get-WiberJob' { Get-WiberJob q -First $items | Measure-Item }
        Measure-Step 'Receive-WiberMessage -Queue' { Receive-WiberMessage q -Queue q | Out-Null } { (Get-WiberQueue q).Done }
        Measure-Step 'Get-WiberJob | Wait-WiberJob' { Get-WiberJob q -State Done -First $items | Wait-WiberJob | Measure-Item }
        Measure-Step 'Get-WiberJob | Receive-WiberJob' { Get-WiberJob q -State Done -First $items | Receive-WiberJob } { $items }
    }
    changes = {
        $null = New-WiberQueue q
        $null = Invoke-Cli 'queue start q --delay 1h < rows.txt'
        Measure-Step 'Get-WiberJob | Restart-WiberJob' { Get-WiberJob q -First $items | Restart-WiberJob -PassThru | Measure-Item }
        Measure-Step 'Get-WiberJob | Stop-WiberJob' { Get-WiberJob q -First $items | Stop-WiberJob -PassThru | Measure-Item }
    }
    'cli-jobs' = {
        'q', 'r' | ForEach-Object { $null = New-WiberQueue $_ }
        Measure-Step 'wiber queue start' { Invoke-Cli 'queue start q < rows.txt' } { Get-Stored q }
        Measure-Step 'wiber jobs' { Invoke-Cli 'jobs q' }
        Measure-Step 'wiber receive --queue' { Invoke-Cli "receive q --queue q --max $items" }
        Measure-Step 'wiber jobs wait' { Invoke-Cli 'jobs wait q --state done' } { (Get-WiberQueue q).Done }
        $null = Invoke-Cli 'queue start r --delay 1h < rows.txt'
        Measure-Step 'wiber jobs retry' { Invoke-Cli 'jobs retry r --state postponed' } { Get-Stored r }
        Measure-Step 'wiber jobs cancel' { Invoke-Cli 'jobs cancel r --state waiting' } { (Get-WiberQueue r).Cancelled }
    }
    dead = {
        Add-DeadJob q
        Measure-Step 'Get-WiberDeadLetter' { Get-WiberDeadLetter q.dead | Measure-Item }
        Measure-Step 'wiber dead list' { Invoke-Cli 'dead list q.dead' }
        Measure-Step 'Restore-WiberDeadLetter' { Get-WiberDeadLetter q.dead | Restore-WiberDeadLetter -ErrorAction Continue } { (Get-Stored q) - $stored }
        $null = Add-DeadJob r
        Measure-Step 'wiber dead send-back' { Invoke-Cli 'dead send-back r.dead --all' } { (Get-Stored r) - $stored }
    }
    settle = {
        $null = New-WiberQueue q
        $null = Invoke-Cli 'queue start q < rows.txt'
        Measure-Step 'Complete-WiberMessage, queue' { Receive-WiberMessage q -Queue q -ManualCommit -MaxMessages $items | Complete-WiberMessage } {
            (Get-WiberQueue q).Done
        }
        $null = Invoke-Cli 'send a < rows.txt'
        Measure-Step 'Complete-WiberMessage, group' { Receive-WiberMessage a -Group g -ManualCommit -MaxMessages $items | Complete-WiberMessage } {
            $stored - (Get-WiberConsumerGroup g).Lag
        }
    }
    remove = {
        $null = Invoke-Cli 'send a < rows.txt'
        Measure-Step 'Remove-WiberMessage' { Get-WiberMessage a -Last $items | Remove-WiberMessage -ErrorAction Continue } {
            $stored - (Get-WiberMessage a | Measure-Item)
        }
    }

    # These wait for a reply or a process for each item.
    serial = {
        $null = Register-WiberHandler requests { Send-WiberReply pong } -Group clerks
        Measure-Step 'Invoke-WiberRequest, Send-WiberReply' { Get-Row | Invoke-WiberRequest requests | Measure-Item }
        Unregister-WiberHandler requests
        $null = Invoke-Cli 'send a < rows.txt'
        Measure-Step 'wiber run' { Invoke-Cli "run a --group g --max $items -- cat" } { $stored - (Get-WiberConsumerGroup g).Lag }
    }
}

foreach ($kind in $Shape) {
    $row = New-Row $kind
    foreach ($stored in $Count) {
        foreach ($name in $all.Keys.Where({ $key = $_; $Series.Where({ $key -like $_ }) })) {
            $items = if ($name -in 'dead', 'settle', 'remove', 'serial') { [Math]::Min($stored, $SlowLimit) } else { $stored }
            $cluster = Start-WiberCluster -Ephemeral -PassThru
            $env:WIBER_CONFIG = $cluster.Config
            Push-Location (Split-Path $cluster.Config)
            try {
                [IO.File]::WriteAllLines("$PWD/rows.txt", [Linq.Enumerable]::Repeat[string](($row | ConvertTo-Json -Depth 5 -Compress), $stored))
                & $all[$name]
            }
            finally {
                Pop-Location
                $null = $cluster | Stop-WiberCluster
            }
        }
    }
}
