#!/usr/bin/env pwsh
<#
.SYNOPSIS
    Creates all pictures in docs/images from a real cluster, which runs a good and a bad night of docs/guides/jobs.md.

.DESCRIPTION
    Needs Linux, tmux and Chromium, and takes about four minutes. It fails, and changes no picture, if a view lacks the text that
    its picture must show, or if the manual shows another set of pictures. Look at each picture before you commit it.
#>
#Requires -Version 7.6
[CmdletBinding()]
param(
    # The browser. Default: the variable CHROMIUM, or else Debian's.
    [string] $Chromium = $env:CHROMIUM ?? (Get-Command chromium-headless-shell, chromium -ErrorAction Ignore | Select-Object -First 1).Source
)

$ErrorActionPreference, $ProgressPreference = 'Stop', 'SilentlyContinue'
$PSNativeCommandUseErrorActionPreference = $true
$root = Convert-Path "$PSScriptRoot/../.."
Import-Module "$root/tests/Wiber.PowerShellTests/Scenario.psm1"
if (-not $Chromium) { throw 'Chromium was not found. Install it, or set CHROMIUM to its path.' }

# Sends a command of the Chrome DevTools Protocol, and returns its result. No events are enabled, so the next message is the response.
function Invoke-Browser([string] $Method, [hashtable] $Parameters) {
    $timeout = [Threading.CancellationTokenSource]::new([timespan]::FromMinutes(1)).Token
    $request = [Text.Encoding]::UTF8.GetBytes((@{ id = 1; method = $Method; params = $Parameters } | ConvertTo-Json))
    $null = $socket.SendAsync([ArraySegment[byte]] $request, 'Text', $true, $timeout).GetAwaiter().GetResult()
    $body, $buffer = [IO.MemoryStream]::new(), [byte[]]::new(1MB)
    do {
        $chunk = $socket.ReceiveAsync([ArraySegment[byte]] $buffer, $timeout).GetAwaiter().GetResult()
        $body.Write($buffer, 0, $chunk.Count)
    } until ($chunk.EndOfMessage)

    $response = [Text.Encoding]::UTF8.GetString($body.ToArray()) | ConvertFrom-Json
    $response.error ? $(throw "${Method}: $($response.error.message)") : $response.result
}

function Wait-Text([scriptblock] $Read, [string] $Pattern) {
    try { Wait-Until { (& $Read | Out-String) -match $Pattern } -For "the text '$Pattern'" }
    catch { throw "$_ in:`n$(& $Read | Out-String)" }
}

function Open-View([string] $View, [int] $Height, [string] $Shows) {
    $null = Invoke-Browser Emulation.setDeviceMetricsOverride @{ width = 1440; height = $Height; deviceScaleFactor = 1; mobile = $false }
    $null = Invoke-Browser Page.navigate @{ url = "$dashboard/#$View" }
    Wait-Text { (Invoke-Browser Runtime.evaluate @{ expression = 'document.body?.innerText' }).result.value } $Shows

    # Charts and lists arrive after the text.
    Start-Sleep 4
}

function Save-View([string] $Name) {
    [IO.File]::WriteAllBytes("$pictures/$Name", [Convert]::FromBase64String((Invoke-Browser Page.captureScreenshot @{}).data))
}

# Plays the lab's stale leader on a cluster of its own. The monitor saves its last screen when it exits.
function Save-StaleLeader([string] $Name) {
    $lab = Start-WiberCluster -Ephemeral -SlowMotion -Timeout 60 -PassThru
    $terminal = '-u', '-S', "$folder/tmux"
    $command = $cli + 'monitor', '--yes', '--config', $lab.Config, '--picture', "$pictures/$Name"
    tmux @terminal -f /dev/null new-session -d -x 120 -y 26 env LC_ALL=C.UTF-8 COLORTERM=truecolor @command ';' set remain-on-exit on
    try {
        $screen = { tmux @terminal capture-pane -p }
        Wait-Text $screen 'no problems'
        1..5 | ForEach-Object { Send-WiberMessage chat "hello $_" }
        $stale = Get-WiberNode | Where-Object Role -EQ Leader
        tmux @terminal send-keys r $stale.Id.TrimStart('n') x
        Wait-Text $screen 'isolated from'
        1..3 | ForEach-Object { Send-WiberMessage chat "lost $_" -Acks Leader -Config $stale.Uri }
        Wait-Text $screen 'each claim to be the leader'
        $successor = Get-WiberNode | Where-Object { $_.Role -eq 'Leader' -and $_.Id -ne $stale.Id }
        1..4 | ForEach-Object { Send-WiberMessage chat "kept $_" -Config $successor.Uri }
        Wait-Text $screen '(\[2\] +){4}\[2\]'
        Start-Sleep 2
        tmux @terminal send-keys C-c
        Wait-Until { Get-Content "$pictures/$Name" -ErrorAction Ignore | Select-String '</svg>' } -For $Name
    }
    finally {
        tmux @terminal kill-server
        Stop-WiberCluster -Config $lab.Config -Force
    }
}

function Invoke-Night {
    $null = Start-WiberSchedule nightly
    Write-Host "night: $(Wait-WiberJob -Run nightly -ErrorAction Ignore -WarningAction Ignore)"
}

Import-Module (Get-ModulePath)
$cli = @(Get-CliCommand)
$folder = [IO.Directory]::CreateTempSubdirectory('wiber-').FullName
$pictures = (New-Item "$folder/pictures" -ItemType Directory).FullName
$ownConfig, $processes, $cluster, $load = $env:WIBER_CONFIG, @(), $null, $null
Push-Location $folder
try {
    Save-StaleLeader monitor.svg

    # Its long election timeout keeps a busy machine from filling the logs with elections.
    $cluster = Start-ScenarioCluster
    $env:WIBER_CONFIG = $cluster.Config
    $program, [string[]] $arguments = $cli
    $port = (Get-InternalType Processes.FreePorts)::Pick(1)[0]
    $dashboard = "http://127.0.0.1:$port"
    $processes += Start-Process $program ($arguments + "gateway --port $port") -RedirectStandardOutput gateway.log -PassThru

    # The guide's own blocks, with short backoffs, and with the workers in this session instead of a service.
    $workers, $install, $null = Get-GuideBlock jobs.md
    Copy-Item "$root/samples/Import-CheckedCsv.ps1" .
    Set-Content workers.ps1 $workers
    Set-Content customers.csv (@('Customer,Amount') + (1..2000).ForEach({ "c$_,$($_ * 37 % 500).50" }))
    Set-Content Send-Summary.ps1, Send-Alert.ps1 '$args'
    Set-Content Import-Row.ps1 'param([psobject] $Row)',
        'if ($Row.Customer -in "c1500", "c1700", "c1900" -and (Test-Path bad)) { throw "no account for $($Row.Customer)" }'
    $PSDefaultParameterValues = @{ 'New-WiberQueue:Pause' = '1s' }
    $null = Invoke-Expression ($install -replace 'Install-WiberWorker .*', './workers.ps1') 6>$null
    $null = New-WiberQueue reports
    $null = New-WiberSchedule weekly-report '0 7 * * MON' -Queue reports -Payload sales -TimeZone Europe/Berlin 6>$null
    $null = Register-WiberHandler reports { "Rendered $($_.Payload)" }
    $null = Start-WiberSchedule weekly-report
    Invoke-Night
    Set-Content bad ''
    Invoke-Night

    # A steady load, so that the rates are not empty.
    $load = Start-Pipeline $cluster.Config 'for ($order = 1; ; $order++) { Send-WiberMessage orders $order; Start-Sleep -Milliseconds 20 }'
    Wait-Until { Get-WiberTopic order* } -For 'the load'
    $options = '--headless --no-sandbox --disable-gpu --disable-background-networking --hide-scrollbars --remote-debugging-port=0'
    $processes += Start-Process $Chromium "$options --user-data-dir=browser about:blank" -RedirectStandardError browser.log -PassThru
    Wait-Until { Select-String 'listening on ws://' browser.log } -For 'the browser'
    $debugger = (Select-String 'ws://([^/]+)' browser.log).Matches[0].Groups[1].Value
    Wait-Until { (Invoke-RestMethod "http://$debugger/json/list" -NoProxy).type -eq 'page' } -For "the browser's page"
    $socket = [Net.WebSockets.ClientWebSocket]::new()
    $socket.Options.Proxy = $null
    $page = (Invoke-RestMethod "http://$debugger/json/list" -NoProxy).Where({ $_.type -eq 'page' })[0].webSocketDebuggerUrl
    $null = $socket.ConnectAsync($page, [Threading.CancellationToken]::None).GetAwaiter().GetResult()

    Open-View 'queues/import?state=dead' 940 'no account for c1500'
    Save-View gateway-jobs.png
    Open-View schedules 510 '(?s)Recent runs.*3 dead'
    Save-View gateway-schedules.png

    # The overview comes late, so that its charts have some history.
    Start-Sleep 90
    Open-View overview 690 '3 jobs are dead'
    Save-View gateway.png

    # The next picture must show only the dead jobs of its own queue.
    Remove-Item bad
    $null = Restart-WiberJob -Run nightly
    $null = Wait-WiberJob -Run nightly

    # A worse night, after the pictures that show the guide's three dead jobs.
    $null = New-WiberQueue billing -Attempts 1
    Set-Content Send-Invoice.ps1 'param([int] $Customer)',
        'if ($Customer -eq 1717) { throw "the amount 12,50,00 is not a number" }',
        'if ($Customer -le 1200) { throw "the database is offline" }',
        'throw "customer c$Customer has no account"'
    $null = Register-WiberHandler billing -Parallel 4 { ./Send-Invoice.ps1 $_.Payload } 3>$null
    $null = 1..2000 | Start-WiberJob billing -Id { "c$_" } | Wait-WiberJob -WarningAction Ignore
    Open-View 'queues/billing?state=dead' 690 '2,000 dead jobs, 3 causes'
    Save-View gateway-causes.png

    $load.Shell.Stop()
    Open-View consensus 960 'Raft messages'
    Get-WiberNode | Where-Object Role -EQ Leader | Disconnect-WiberNode
    Start-Sleep 4
    Open-View consensus 960 '(?s)healthy\s+2 of 3.*pre-vote'
    Save-View gateway-consensus.png

    $pages = @(Get-Item "$root/README.md") + (Get-ChildItem "$root/docs" -Recurse -Filter *.md)
    $shown = ($pages | Select-String 'images/([\w.-]+)\)' -AllMatches).Matches.ForEach({ $_.Groups[1].Value }) | Sort-Object -Unique
    if ($different = Compare-Object $shown (Get-ChildItem $pictures).Name) {
        throw "Either no page shows these pictures, or this script does not create them: $($different.InputObject)"
    }

    Remove-Item "$root/docs/images/*"
    Copy-Item "$pictures/*" "$root/docs/images" -PassThru
}
finally {
    if ($load) { $null = Stop-Pipeline $load }
    $processes | ForEach-Object { $_.Kill($true); $_.WaitForExit() }
    Get-WiberHandler | Unregister-WiberHandler
    Stop-ScenarioCluster $cluster
    $env:WIBER_CONFIG = $ownConfig
    Pop-Location
    Remove-Item $folder -Recurse -Force
}
