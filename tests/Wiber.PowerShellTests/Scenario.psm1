# What the scenarios share: the module under test, a cluster of their own, and waiting for conditions.

# The module under test: the one that WIBER_MODULE names, else the newest that build.ps1 laid out.
function Get-ModulePath {
    if ($env:WIBER_MODULE) {
        return $env:WIBER_MODULE
    }

    $root = Join-Path $PSScriptRoot '..' '..' 'out' 'Wiber'
    $newest = Get-ChildItem $root -Directory -ErrorAction Ignore | Sort-Object { [version] $_.Name } | Select-Object -Last 1
    if (-not $newest) {
        throw "there is no module in $root; run build.ps1 first"
    }

    Join-Path $newest.FullName 'Wiber.psd1'
}

# Returns a PSModulePath in which the name Wiber resolves to the module under test. Its folder may have a subfolder for the version.
function Get-ModuleSearchPath {
    ((Get-ModulePath) -replace '[\\/]Wiber([\\/][\d.]+)?[\\/]Wiber\.psd1$') + [IO.Path]::PathSeparator + $env:PSModulePath
}

# A type literal finds only public types.
function Get-InternalType {
    param([string] $Name)
    $library = Join-Path ([Wiber.Client.WiberClient].Assembly.Location | Split-Path) "Wiber.$($Name.Split('.')[0]).dll"
    [Reflection.Assembly]::LoadFrom($library).GetType("Wiber.$Name", $true)
}

# Returns the CLI's program, followed by its leading arguments.
function Get-CliCommand {
    $start = (Get-InternalType Admin.Processes.ConsoleExecutable)::CreateStart()
    $env:WIBER_CONSOLE ? $env:WIBER_CONSOLE : @($start.FileName) + $start.ArgumentList
}

# Starts a cluster that ends with the scenario, and connects the session to it.
function Start-ScenarioCluster {
    param([int] $Nodes = 3)
    Import-Module (Get-ModulePath) -Global
    $global:ProgressPreference = 'SilentlyContinue'
    $cluster = Start-WiberCluster -Ephemeral -Nodes $Nodes -Timeout 60 -PassThru -ErrorAction Stop
    if ($Nodes -eq 1) {
        return $cluster
    }

    # The timeout of TestTiming.Stable, so that a busy machine causes no election. Nodes read it when they start.
    $cluster.Nodes | Stop-WiberNode -Force -ErrorAction Stop
    (Get-Content $cluster.Config) -replace '^(election_timeout_ms) = .*', '$1 = [2000, 3000]' | Set-Content $cluster.Config
    Start-WiberCluster -Config $cluster.Config -Timeout 60 -PassThru -ErrorAction Stop
}

# Ends everything that a scenario began.
function Stop-ScenarioCluster {
    param($Cluster)
    if ($Cluster) {
        Stop-WiberCluster -Config $Cluster.Config -Force -ErrorAction Stop
    }

    Remove-Module Wiber -ErrorAction Ignore
}

# Writes the file of a cluster with one node, on ports that nothing uses.
function New-ConfigFile {
    param([string] $Path)
    $node = (Get-InternalType Admin.Processes.FreePorts)::PickNodes(1)[0]
    Set-Content $Path "[cluster]`nname = `"own`"`n[[node]]`nid = `"only`"`nhost = `"127.0.0.1`"`nport = $($node.Port)`npeer_port = $($node.PeerPort)`n"
}

# Waits for a condition; fails if it does not come about.
function Wait-Until {
    param([scriptblock] $Condition, [string] $For, [double] $Seconds = 60)
    $clock = [Diagnostics.Stopwatch]::StartNew()
    while (-not (& $Condition)) {
        if ($clock.Elapsed.TotalSeconds -gt $Seconds) {
            throw "waited $Seconds s for $For"
        }

        Start-Sleep -Milliseconds 50
    }
}

# Returns an upper limit in milliseconds. It applies only with WIBER_TIME_LIMITS, which is for an otherwise idle machine.
# The default still detects a wait for a sleep or a timeout of one minute.
function Get-TimeLimit {
    param([int] $Milliseconds)
    $env:WIBER_TIME_LIMITS ? $Milliseconds : 50000
}

# Returns the parameters of a cmdlet, without the common and the hidden ones.
function Get-OwnParameter {
    param([string] $Cmdlet)
    $common = @([Management.Automation.Cmdlet]::CommonParameters) + 'WhatIf', 'Confirm', 'PipelineObject'
    (Get-Command $Cmdlet).Parameters.Values.Where({ $_.Name -notin $common })
}

# What one node serves of a topic, whoever leads.
function Read-FromNode {
    [CmdletBinding()]
    param($Node, [string] $Topic)
    Receive-WiberMessage $Topic -Config $Node.Uri -Consistency Local
}

# Runs a script in a process of its own, as the one that runs the scenarios was started: by pwsh, or by dotnet where it is a tool of that.
function Invoke-PowerShell {
    param([string] $Script, [string[]] $Response, [switch] $NonInteractive, [switch] $NewProcessGroup, [switch] $NewNetwork)
    $program = (Get-Process -Id $PID).Path
    $start = @(if ((Split-Path $program -LeafBase) -eq 'dotnet') { Join-Path $PSHOME 'pwsh.dll' })
    $start += @(if ($NonInteractive) { '-NonInteractive' })
    if ($NewProcessGroup) {
        # Linux only. A test run in the background has inherited an ignored SIGINT.
        $start = @('--wait', 'env', '--default-signal=INT', $program) + $start
        $program = 'setsid'
    }

    if ($NewNetwork) {
        $start = @('--net', '--map-root-user', 'sh', '-c', 'ip link set lo up && exec "$0" "$@"', $program) + $start
        $program = 'unshare'
    }

    if ($Response) {
        $Response | & $program @start -NoProfile -Command $Script
    }
    else {
        & $program @start -NoProfile -Command $Script
    }
}

# Returns whether Invoke-PowerShell -NewNetwork works here. In a network namespace, the default ports are free.
function Test-NetworkNamespace {
    [bool] ($IsLinux -and (sh -c 'unshare --net --map-root-user ip link set lo up 2>/dev/null && echo yes'))
}

# Returns the blocks of one language on a page in docs/guides.
function Get-GuideBlock {
    param([string] $Name, [string] $Language = 'powershell')
    $page = Get-Content (Join-Path $PSScriptRoot '..' '..' 'docs' 'guides' $Name) -Raw
    [regex]::Matches($page, '(?ms)^```' + $Language + '\r?\n(.*?)^```').ForEach({ $_.Groups[1].Value.Trim() })
}

# Throws unless the output has the lines that a page shows, in order and each once. Spacing is ignored, and "…" stands for any text.
# A value that differs between runs matches any other of its kind. Other numbers must be equal, unless AnyNumber is set.
function Assert-Output {
    param([string] $Shown, [string[]] $Output, [switch] $AnyNumber)
    $kinds = [ordered]@{
        weekday  = '\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun)\b'
        date     = '\b(\d{4}-)?\d\d-\d\d(?=[ T]\d\d:)'
        time     = '\d\d:\d\d(:\d\d(\.\d+Z?)?)?'
        duration = '\b\d+(\.\d )?(ms|s|m)( \d+s)?\b'
        size     = '\b\d[\d.,]* (B|[KMG]iB|bytes)\b'
        version  = '(?<![\d.])\d{1,2}(\.\d+){2,3}(?![\d.])'
        id       = '\b(\d+\.\d+-)?[\dA-Fa-f]{12,}\b'
        worker   = '[\w.-]+/\d+\b|[\w.-]+, PID \d+'
        node     = '\bn\d\b'
        number   = $AnyNumber ? '\b\d+\b' : '(?!)'
    }

    function ConvertTo-StableLine([string[]] $Text) {
        foreach ($line in $Text -replace '\e(\[[\d;?]*\w|[=>])' -split '[\r\n]' -replace '\s+', ' ' -match '[^ …]') {
            # On a busy machine, wiber doctor warns of a slow disk.
            $line = $line.Trim() -replace '^warn (Disk .*\(maximum\));.*', 'ok $1'
            foreach ($kind in $kinds.Keys) { $line = $line -creplace $kinds[$kind], "<$kind>" }
            $line
        }
    }

    $lines, $start = [Collections.Generic.List[string]] @(ConvertTo-StableLine $Output), 0
    foreach ($line in ConvertTo-StableLine $Shown) {
        $pattern = "^$([regex]::Escape($line).Replace('…', '.*'))$"
        $index = $lines.FindIndex($start, { $args[0] -cmatch $pattern })
        if ($index -lt 0) { throw "the page shows '$line', but the output does not have it there: $($Output -split '[\r\n]+' -join ' | ')" }
        $lines.RemoveAt($index)

        # Any node can lead, so the rows of nodes have no order.
        if ($line -notlike '<node> *') { $start = $index }
    }
}

# Returns the code spans in the prose of a page in docs.
function Get-InlineCode {
    param([string] $Name)
    $prose = (Get-Content (Join-Path $PSScriptRoot '..' '..' 'docs' $Name) -Raw) -replace '(?ms)^```.*?^```'
    [regex]::Matches($prose, '`([^`]+)`').ForEach({ $_.Groups[1].Value -replace '\s+', ' ' })
}

# Runs a pipeline in a session of its own, so that it can be stopped as Ctrl+C does.
function Start-Pipeline {
    param([string] $Config, [string] $Script)
    $shell = [powershell]::Create()
    $null = $shell.AddScript("Import-Module '$(Get-ModulePath)'; Connect-WiberCluster -Config '$Config'; $Script")

    # Who looks at what came so far must not wait for what comes later.
    $output = [System.Management.Automation.PSDataCollection[psobject]]::new()
    $output.EnumeratorNeverBlocks = $true
    $shell.Streams.Warning.EnumeratorNeverBlocks = $true
    $shell.Streams.Error.EnumeratorNeverBlocks = $true
    $running = $shell.BeginInvoke([System.Management.Automation.PSDataCollection[psobject]]::new(), $output)
    [pscustomobject]@{ Shell = $shell; Output = $output; Running = $running }
}

# Declares queues for scenarios whose subject is not the policy. They run their topic's existing messages, and leave the attempts,
# the time limit and the output to each worker.
function New-PlainQueue {
    param([string[]] $Name, [string] $Topic)
    foreach ($queue in $Name) {
        $existing = $Topic -and -not (Get-WiberTopic $Topic -ErrorAction Ignore) ? @{} : @{ RunExisting = $true }
        $null = New-WiberQueue $queue -Topic ($Topic ? $Topic : $queue) @existing -Attempts 0 -Pause 1s -LongestPause 1m -TimeLimit 0 `
            -KeepOutput:$false -WhatIf:$false -ErrorAction Stop -WarningAction Ignore @args
    }
}

# Returns the messages of a group or queue, after a pipeline has taken and committed each one.
function Receive-Committed {
    $messages = [Collections.Generic.List[object]]::new()
    $null = Receive-WiberMessage @args | ForEach-Object { $messages.Add($_) }
    $messages
}

# Stops a pipeline and says how long that took, in milliseconds.
function Stop-Pipeline {
    param($Pipeline)
    $clock = [Diagnostics.Stopwatch]::StartNew()
    $Pipeline.Shell.Stop()
    $clock.Stop()
    $Pipeline.Shell.Dispose()
    $clock.Elapsed.TotalMilliseconds
}

# Every new process and runspace adds PowerShell's own module folders again, but keeps the order. An installed Wiber can therefore not be
# removed from the path, only hidden. Without one, the path stays, so that scenarios notice code that relies on automatic loading.
$visible = $env:PSModulePath -split [IO.Path]::PathSeparator -ne '' | Where-Object { Test-Path -LiteralPath "$_/Wiber" } | Select-Object -First 1
if ($visible -and -not (Get-ModuleSearchPath).StartsWith($visible + [IO.Path]::PathSeparator)) {
    $env:PSModulePath = Get-ModuleSearchPath
}

Export-ModuleMember -Function *
