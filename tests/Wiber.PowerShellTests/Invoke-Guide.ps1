# Runs the commands of each guide in page order, on a new cluster. Guides.Tests.ps1 starts it in a network namespace.
# Prints one line for each command: ran, mention, listed or FAILED. A command fails if it does not print what the page shows.
# Output that is neither compared here nor listed in $comparedBy fails too.
param([Parameter(Mandatory)] [string] $Folder, [string] $PagePattern)

Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1')
Import-Module (Get-ModulePath)
$ErrorActionPreference, $ConfirmPreference, $ProgressPreference = 'Stop', 'None', 'SilentlyContinue'
$docs = Convert-Path "$PSScriptRoot/../../docs"

# Blocks names the test that runs the page's blocks instead. Fill replaces placeholders. A cluster has one node by default.
$pages = @{
    backup          = @{ Blocks = 'Wiber.GuestTests'; Nodes = 3; Fill = @{ FILE = './' } }
    console         = @{ Nodes = 3; Setup = { Add-DeadJob orders audit; Set-Program render 'echo "rendered $(cat $WIBER_MESSAGE_PAYLOAD_FILE)"' } }
    delays          = @{ Setup = { Add-Csv } }
    'disk-space'    = @{ Fill = @{ NAME = 'orders'; NODE = 'n1' }; Setup = { 1..1000 | Send-WiberMessage orders } }
    gateway         = @{ Fill = @{ NAME = 'localhost' }; Setup = { Enable-Token } }
    groups          = @{ Setup = { New-WiberTopic orders -Partitions 4; Add-DeadJob orders audit } }
    growing         = @{ Blocks = 'RecoveryGuideTests'; Nodes = 3 }
    http            = @{ Blocks = 'DocumentedCurlTests' }
    installation    = @{ Nodes = 3; Fill = @{ ID = 'n1' } }
    'job-recipes'   = @{ Setup = { Set-Content menu.txt tea; Set-Content Clear-Logs.ps1 "'deleted 12 files'" } }
    jobs            = @{
        Blocks = 'Runs.Tests.ps1'
        Setup  = { New-WiberQueue split; New-WiberSchedule nightly '0 2 * * *' -Queue split -Payload a; Start-WiberSchedule nightly }
    }
    observability   = @{ Nodes = 3; Setup = { Enable-Token } }
    operations      = @{ Blocks = 'Wiber.GuestTests'; Nodes = 3; Fill = @{ NAME = 'render' }; Setup = { Add-DeadJob videos render } }
    outbox          = @{ Blocks = 'Manual.Tests.ps1' }
    powershell      = @{
        Fill  = @{ NAME = 'Get-WiberNode'; 'a.example.org' = '127.0.0.1'; PSScriptRoot = 'PWD' }
        Setup = {
            Add-Csv; Add-DeadJob orders checks; New-WiberQueue staff
            'a', 'logs' | ForEach-Object { Send-WiberMessage $_ tea }
            $currency = 'EUR'
        }
    }
    production      = @{ Blocks = 'ProductionGuideTests'; Nodes = 3 }
    queues          = @{
        Fill  = @{ '@41' = '@0' }
        Setup = {
            Set-Content customers.csv Customer, ana, ben
            Set-Content Export-Report.ps1 '"exported the report for $args"'
            New-WiberQueue render; Add-DeadJob render render intro intro.mp4
        }
    }
    recovery        = @{ Blocks = 'RecoveryGuideTests'; Fill = @{ FILE = './'; ID = 'n1'; PATH = '.wiber/n1' } }
    scaling         = @{ Fill = @{ 'broker1:9092' = '127.0.0.1:9093' }; Setup = { Start-Target; Send-WiberMessage moved tea } }
    schedules       = @{ Fill = @{ 'target.toml' = 'other/cluster.toml' }; Setup = { Start-Target } }
    security        = @{ Fill = @{ NAME = 'localhost' }; Setup = { Enable-Token } }
    testing         = @{
        Blocks = 'Testing.Tests.ps1 and Mocks.Tests.ps1'
        Fill   = @{ 'LoseAck -At' = 'LoseAck -Topic orders -At' }
        Nodes  = 3
        Setup  = { New-WiberTopic orders; Reset-WiberConsumerGroup billing -Topic orders -To Earliest }
    }
    troubleshooting = @{
        Fill  = @{ NAME = 'render'; QUEUE = 'render'; KEY = 'ana' }
        Setup = { Enable-Token; Add-DeadJob render render; New-WiberSchedule render '0 2 * * *' render start }
    }
    upgrades        = @{ Blocks = 'Wiber.GuestTests'; Nodes = 3 }
}

# The first pattern that matches "page: command" applies. Its value is the reason not to run the command, or a script that
# creates the situation which the page describes. Any other command runs as printed.
$rules = [ordered]@{
    ': sudo '                                                 = 'changes the machine'
    '^installation: (Unblock-File|.*ProgramFiles|.*\$key)'    = 'changes the machine'
    '^windows-servers: '                                      = 'needs three Windows servers'
    ': wiber (service|worker|install|backup schedule)'        = 'needs the service manager'
    '-Wiber(Service|Worker)|egister-WiberBackup'              = 'needs the service manager'
    ': (dotnet|git|\./build\.ps1|Expand-Archive) |PSResource' = 'builds or installs software'
    ': docker '                                               = 'needs Docker'
    ': wiber (up --)?monitor$|: Show-WiberMonitor'            = 'needs a terminal'
    ': Show-WiberDashboard$'                                  = 'opens a browser'
    '^powershell: .*-Secret'                                  = 'needs a vault; Tokens.Tests.ps1 has a stub'
    '^services: curl '                                        = 'needs the running sample'
    '^observability: .*(WIBER_WEBHOOK|doctor --(watch|test))' = 'needs a chat or mail server; DoctorWatchTests has local receivers'
    '^recovery: wiber (bundle|restore$)'                      = 'belongs to a procedure of RecoveryGuideTests'
    '^upgrades: Get-WiberMessage QUEUE'                       = 'needs the dead letters of release 0.7.0'
    ': wiber node accept-loss ID'                             = 'needs a node that has lost data'
    ': wiber reclaim --accept-loss '                          = 'needs a block that is corrupt on every node'
    ': wiber transactions abort '                             = 'needs a Kafka producer with an open transaction'
    '^monitor: .*(--slow-motion|-SlowMotion)$'                = 'needs an empty directory; Consensus.Tests.ps1 starts such a cluster'
    ': wiber fault run '                                      = 'needs a held point; Faults.Tests.ps1 has one'
    ': pwsh -File( workers.ps1)?$'                            = "belongs to the reader's worker"
    ': wiber (run --reply|bundle --host|topics alter NAME)$'  = 'is a fragment'
    ': wiber (mirror|token|dead|fault|jobs show)$'            = 'is a fragment'
    ': \S+ -(Nodes|Queue|First|Parallel 8)$|: Import-Csv \|'  = 'is a fragment'
    ': Invoke-Command -HostName$'                             = 'is a fragment'

    ': wiber init'                                            = { Stop-Cluster; Remove-Item * -Recurse; Invoke-Step; Start-Cluster }
    'kcat -'                                                  = (Get-Command kcat -ErrorAction Ignore) ? { Invoke-Step } : 'needs kcat'
    'wiber down$|: Stop-WiberCluster( -Force)?$'              = { Invoke-Step; Start-Cluster }
    ' --offline '                                             = { Stop-Cluster; Remove-Item *.wiberbackup; Invoke-Step; Start-Cluster }
    ': wiber-node --id'                                       = { Stop-Cluster; Invoke-Step -Until 'n1'; Start-Cluster }
    ': wiber-node --log-format'                               = { Stop-Cluster; Invoke-Step "$code --id n1" -Until '\{"'; Start-Cluster }
    ': wiber status --watch$'                                 = { Invoke-Step -Until 'leader' }
    ' --salvage --from '                                      = { Stop-Cluster; Remove-Item *.wiberbackup; Invoke-Step; Start-Cluster }
    '^recovery: wiber backup FILE'                            = { Remove-Item *.wiberbackup; Invoke-Step }
    ': wiber restore FILE -c staging'                         = {
        Invoke-Step 'mkdir staging; cp cluster.toml staging; wiber backup clone.wiberbackup'
        Stop-Cluster; Invoke-Step $code.Replace('./', 'clone.wiberbackup'); Stop-Cluster; Start-Cluster
    }
    ': (wiber groups reset|Reset-Wiber)'                      = { Wait-NoMember; Invoke-Step }
    ': wiber bench$'                                          = { Invoke-Step "$code --count 100" }
    ': Measure-WiberCluster$'                                 = { Invoke-Step "$code -Count 100" }
    ': wiber (gateway|up --web)'                              = { Invoke-Step -Until ':8080' }
    'wiber logs n1 --follow'                                  = { Invoke-Step -Until '\d\d:\d\d:\d\d' }
    ': wiber receive chat --follow'                           = { Invoke-Step -Until 'tea' -Feed chat }
    ': wiber receive orders --group '                         = { Invoke-Step -Until 'total|hello' }
    '^console: wiber queue run '                              = { Invoke-Step -Until 'rendered' }
    '^backup: wiber backup verify today'                      = { Invoke-Step 'rm -f today.*; wiber backup today.wiberbackup'; Invoke-Step }
    '^queues: wiber (jobs render --state dead|queue list)$'   = { Reset-Render; Invoke-Step }
    '^queues: wiber jobs cancel render intro'                 = { Invoke-Step $code.Replace('intro', 'outro') }
    ': wiber run prices '                                     = { Invoke-Beside $code 'wiber request prices tea --within 1m' }
    ': wiber queue run \w'                                    = { Invoke-Step -Until 'handled' -Feed render }
    ': wiber run \w'                                          = { Invoke-Step -Until 'handled' -Feed (-split $code)[2] }
    ': \(Invoke-WiberRequest '                                = { Invoke-Step; Unregister-WiberHandler prices }
    ': wiber request '                                        = { Invoke-Beside 'wiber run prices --group clerks --reply -- ./price' $code }
    ': Receive-WiberMessage prices .*-Wait'                   = { Invoke-Endless { Invoke-WiberRequest prices tea -TimeoutSeconds 60 } }
    ': Receive-WiberMessage orders .*-Wait'                   = { Invoke-Endless { Send-WiberMessage orders tea; $pipeline.Output.Count } }
    ': Get-Content app.log -Wait'                             = { Invoke-Endless { Get-WiberMessage app -Key app.log -ErrorAction Ignore } }
    ': Receive-WiberMessage a -Wait'                          = { Invoke-Endless { Send-WiberMessage a tea; Get-WiberTopic b* } }
    ': Register-WiberHandler staff '                          = { Invoke-Endless { Send-WiberMessage staff ana; Get-WiberTopic account* } }
    ' -ManualCommit '                                         = { Send-WiberMessage (-split ($code -split 'Receive-WiberMessage')[1])[0] tea; Invoke-Step }
    ': wiber topics create wiber.replies'                     = { Remove-WiberTopic wiber.replies; Invoke-Step }
    '^(gateway: wiber cert|production: wiber bundle)'         = { Enable-Tls; Invoke-Step }
    '^job-recipes: \$copy = '                                 = { [IO.File]::WriteAllBytes("$PWD/scan.pdf", [byte[]]::new(5MB)); . Invoke-Step }
    '^job-recipes: Get-WiberQueue cleanup'                    = {
        $null = New-WiberQueue cleanup.other; $null = Register-WiberHandler cleanup.other { ./Clear-Logs.ps1 }; Invoke-Step
    }
    '^observability: wiber doctor$'                           = { Stop-WiberNode n2; Wait-WiberCluster; Invoke-Step; Start-Cluster }
    '^security: wiber send .*--token-file'                    = { Invoke-Step "! $code" }
    '^security: wiber cert --write'                           = {
        Stop-Cluster; Remove-Item * -Recurse -Force; Start-WiberCluster -Nodes 3 -Kafka -Timeout 60; Invoke-Step; Stop-Cluster
    }
    '^security: (wiber token rotate|Update-WiberToken) shop'  = {
        New-WiberToken shop -Role Write -OutFile shop.token; Invoke-Step; Revoke-WiberToken shop; Remove-Item shop.token
    }
    '^security: wiber token create me '                       = { Enable-Token $code }
    '^security: mv new-ca'                                    = { Stop-Cluster; Start-Cluster; Invoke-Step }
    '^security: export '                                      = { Invoke-Step "$code; wiber token list | grep rescue" }
    '^powershell: \$env:WIBER_CA = '                          = {
        Get-WiberHandler | Unregister-WiberHandler
        Enable-Tls; Enable-Token; New-WiberToken shop -Role Write -OutFile shop.token; Invoke-Step
    }
    '^powershell: Send-WiberMessage shop\.orders '            = {
        try { Invoke-Step } finally { $env:WIBER_CA = $env:WIBER_TOKEN_FILE = $null; Start-Cluster }
    }
    '^powershell: .*robocopy '                                = { Assert-CopyJob 7 Done; Assert-CopyJob 8 Dead }
    '^powershell: Start-WiberCluster -N'                      = { Use-OtherFolder { Invoke-Step } }
    '^powershell: .*other\.toml'                              = { Copy-Item cluster.toml other.toml; Invoke-Step; Start-Cluster }
    '^queues: \$jobs \| (Stop|Restart)'                       = { $jobs = Add-DeadJob clips cut; Invoke-Step }
    '^queues: \$jobs \| Wait'                                 = { $jobs = Get-WiberJob render -State Done; Invoke-Step }
    '^queues: wiber jobs wait '                               = { Invoke-Beside 'wiber queue run render -- ./render' $code }
    '^queues: wiber queue delete '                            = { Invoke-Step; New-WiberQueue render -RunExisting:$false }
    '^testing: .*WIBER_CONFIG'                                = { Invoke-Step; $env:WIBER_CONFIG = $null }
    '^testing: (Add-WiberFault|\w+-Wiber(Node|Clock)) '       = { Invoke-Step; Clear-WiberFault -Timeout 2m }
    '^scaling: Connect-WiberCluster '                         = { Invoke-Step ($code -replace ', broker2.*') }
    '^scaling: Get-WiberConsumerGroup '                       = { Invoke-Step; Start-Cluster }
    '^scaling: move='                                         = { $env:move = Invoke-Step "$code; printf %s `"`$move`"" }
    '^scaling: .* --follow'                                   = {
        Invoke-Beside $code 'wiber send moved late; until wiber receive moved -c other/cluster.toml | grep late; do kill -0 $!; done'
    }
}

# The tests that compare the output which this script does not. A pattern matches "page: the first line of the output".
# A pattern for a whole page may match nothing.
$comparedBy = [ordered]@{
    '^dotnet: stored at '                  = 'CSharpExampleTests'
    '^http: "(payload|attempts)":'         = 'DocumentedCurlTests'
    '^jobs: TimeZone: '                    = 'Runs.Tests.ps1'
    '^monitor: QUEUE '                     = 'ScreenTests'
    '^observability: Problem in '          = 'Alerts.Tests.ps1'
    '^outbox: number '                     = 'Manual.Tests.ps1'
    '^recovery: (\S+backup: |the request)' = 'RecoveryGuideTests'
    '^security: denied '                   = 'DocumentedAuditTests'
    '^services: (\{"|2027-01$)'            = 'ServiceTests'
    '^testing: orders: '                   = 'Testing.Tests.ps1'
}

# The commands whose plain numbers differ between runs.
$varying = ': wiber (status|backup|groups)'

function Start-Cluster { Start-WiberCluster -Config cluster.toml -Timeout 60 }
function Stop-Cluster { Get-ChildItem -Recurse -Depth 1 -Filter cluster.toml | ForEach-Object { Stop-WiberCluster -Config $_.FullName -Force } }

# A reset requires that the reader has stopped the consumers. One that was stopped has 2 s to leave, and otherwise its session expires.
function Wait-NoMember { Wait-Until { -not (Get-WiberConsumerGroup render*, billing*).Members } -For 'the members to leave' }

function Use-OtherFolder([scriptblock] $Action) {
    Push-Location (New-Item other -ItemType Directory -Force)
    try { & $Action } finally { Pop-Location }
    Start-Cluster
}

# The Kafka port of a second cluster stands in for Apache Kafka.
function Start-Target {
    Use-OtherFolder { Start-WiberCluster -Nodes 1 -Kafka -Timeout 60 }
    Set-Content client.properties 'bootstrap.servers=127.0.0.1:9093'
}

function Enable-Tls {
    Stop-Cluster
    if (-not (Test-Path tls)) { Invoke-Step 'wiber cert --write' -Language sh }
    Start-Cluster
}

function Enable-Token([string] $Create = 'wiber token create me --role admin --in-file') {
    Stop-Cluster
    Add-Content cluster.toml '[security]', 'tokens = "api-tokens"'
    Invoke-Step "umask 077; token=`$($Create); echo `$token > login.token" -Language sh
    Start-Cluster
}

function Add-DeadJob([string] $Topic, [string] $Queue, [string] $Id = (New-Guid), [string] $Payload = 'tea') {
    Send-WiberMessage $Topic $Payload -Key ana -Id $Id
    if (-not (Get-WiberQueue $Queue -ErrorAction Ignore)) { $null = New-WiberQueue $Queue -Topic $Topic -RunExisting }
    $null = Invoke-Step "wiber queue run $Queue --attempts 1 --max 1 -- false" -Language sh
    Get-WiberJob $Queue -State Dead
}

# Leaves only the queue render, with the done job intro and the dead job outro.
function Reset-Render {
    Get-WiberHandler | Unregister-WiberHandler
    Wait-NoMember
    Get-WiberConsumerGroup | Remove-WiberConsumerGroup
    Get-WiberTopic render* | Remove-WiberTopic
    $null = New-WiberQueue render -Attempts 2 -Pause 100ms
    'intro', 'outro' | ForEach-Object { $null = Start-WiberJob render "$_.mp4" -Id $_ }
    Set-Program fail 'grep -q intro $WIBER_MESSAGE_PAYLOAD_FILE || { echo "outro.mp4: no such file" >&2; exit 1; }'
    $null = Invoke-Beside 'wiber queue run render -- ./fail' 'wiber jobs wait render || true'
    Wait-NoMember
}

function Add-Csv {
    Set-Content app.log, customers.csv, orders.csv, plan.csv 'Customer,Number,Due', "ana,1,$([datetime]::UtcNow.AddHours(1).ToString('o'))"
    Set-Content Export-Report.ps1 '$args'
    Set-Content rows.csv 'Topic,Payload', 'rows,tea'
    Set-Content topics.csv 'Topic,Partitions,Retention', 'imported,2,7d'
    Set-Content Accounts.psm1 'function New-Account($Name) { Send-WiberMessage accounts $Name }'
}

# Runs the current statements as a handler, with a robocopy that has this exit code.
function Assert-CopyJob([int] $ExitCode, [string] $State) {
    Set-Program $bin/robocopy "exit $ExitCode"
    $null = New-WiberQueue copies -Attempts 1 -Force
    $handler = Register-WiberHandler copies ([scriptblock]::Create($code))
    $job = Start-WiberJob copies | Wait-WiberJob -Timeout 60
    $handler | Unregister-WiberHandler
    if ($job.State -ne $State) { throw "exit code $ExitCode left the job $($job.State): $($job.LastError)" }
}

# Runs the current command. A shell command that does not exit is stopped when its output matches Until. Feed is its input topic.
function Invoke-Step([string] $Script = $code, [string] $Until, [string] $Feed, [string] $Language = $step.Language) {
    if ($Language -eq 'powershell') {
        return Invoke-Expression $Script
    }

    # A page shows what the CLI prints in a terminal, which differs from what it writes to a file.
    if ($step.Shows -and $Script -eq $code -and -not $Until) {
        $env:GUIDE_COMMAND, $Script = "set -eo pipefail; stty cols 120 rows 50; $Script", 'SHELL=bash script -qec "$GUIDE_COMMAND" /dev/null'
    }

    $log = New-TemporaryFile
    $arguments = 'bash', '-eo', 'pipefail', '-c', "cd '$PWD'; exec </dev/null >'$log' 2>&1; trap wait TERM; $Script"
    $process = [Diagnostics.Process]::Start('setsid', [string[]] $arguments)
    try {
        Wait-Until -For $Script {
            if ($Feed) { Send-WiberMessage $Feed tea }
            $process.WaitForExit(200) -or ($Until -and (Select-String $Until $log))
        }
        if ($process.HasExited -and ($Until -or $process.ExitCode)) { throw "exit code $($process.ExitCode)" }
        Get-Content $log
    }
    catch { throw "${_}: $(Get-Content $log -Tail 30)" }
    finally {
        bash -c "kill -- -$($process.Id) 2>/dev/null; true"
        if (-not $process.WaitForExit(30000)) { $process.Kill($true) }
    }
}

function Invoke-Beside([string] $Background, [string] $Foreground) { Invoke-Step "$Background & $Foreground; kill `$!; wait" }

# Runs the current pipeline, which waits indefinitely, until it has had an effect.
function Invoke-Endless([scriptblock] $HasEffect) {
    $pipeline = Start-Pipeline "$PWD/cluster.toml" "Set-Location '$PWD'; `$ErrorActionPreference = 'Stop'; $code"
    try {
        Wait-Until { $pipeline.Running.IsCompleted -or (& $HasEffect) } $code
        if ($pipeline.Running.IsCompleted) { throw "the pipeline ended: $($pipeline.Shell.InvocationStateInfo.Reason.Message)" }
    }
    finally { $null = Stop-Pipeline $pipeline }
}

# Returns the statements of the blocks, and each code span that is a command and new on its page. Shows is the output that follows a
# command in a console block, or that a text block shows for the last statement of the block directly before it. Any other output
# is a step without Text.
function Get-Step([string] $Markdown, [bool] $SkipBlocks) {
    $seen = [Collections.Generic.HashSet[string]]::new()
    foreach ($match in [regex]::Matches($Markdown, '(?s)```(\w*)(.*?)```(?=\r?\n```text(.*?)```|)|`([^`]+)`')) {
        $language, $block, $shown, $span = $match.Groups[1..4].Value
        if ($language -in 'text', '' -and $block -and -not $isClaimed) { @{ Shows = $block } }
        $isClaimed = $false
        if ($language -eq 'console') {
            $unclaimed, $commands = $block -split '(?m)^\$ '
            if ($unclaimed.Trim()) { @{ Shows = $unclaimed } }
            foreach ($command in $commands) {
                $text, $shown = $command -split '\r?\n', 2
                $null = $seen.Add($text)
                @{ Text = $text; Language = 'sh'; Shows = $shown }
            }

            continue
        }

        $texts = if ($span) {
            $language = switch -Regex -CaseSensitive ($span) {
                '^(wiber|wiber-node|sudo|dotnet|docker|git|pwsh|curl|kcat|openssl|ulimit|mv|echo|\./\S+)\s' { 'sh'; break }
                '[a-z]-Wiber[A-Z]|^[A-Z][a-z]+-[A-Z]\w+\s' { 'powershell' }
            }
            $span -replace '\s+', ' ' -replace '\\\|', '|' | Where-Object { $language -and -not $seen.Contains($_) }
        }
        elseif ($SkipBlocks) { continue }
        elseif ($language -eq 'sh') { $block -replace '\\\r?\n' -split '\n' -replace '(^|\s)#.*' -match '\S' }
        elseif ($language -eq 'powershell') {
            $tree = [scriptblock]::Create($block).Ast
            $tree.ParamBlock ? $block : ($tree.EndBlock.Statements.Extent | Group-Object StartLineNumber).ForEach({ $_.Group.Text -join '; ' })
        }

        $isClaimed = $texts -and $shown
        $left = @($texts).Count
        foreach ($text in $texts) {
            $null = $seen.Add($text.Trim())
            @{ Text = $text.Trim(); Language = $language; IsInline = [bool] $span; Shows = --$left ? '' : $shown }
        }
    }
}

# Reports the output of a step that does not run here.
function Get-OutputVerdict([string] $Shown) {
    $label = "$($file.BaseName): $(($Shown.Trim() -split '\r?\n')[0])"
    $pattern = "$($comparedBy.Keys.Where({ $label -cmatch $_ }, 'First'))"
    $null = $unused.Remove($pattern)
    $pattern ? "listed $label ($($comparedBy[$pattern]))" : "FAILED $label => no test compares this output"
}

function Set-Program([string[]] $Path, [string] $Script) {
    Set-Content $Path '#!/bin/sh', $Script
    chmod +x $Path
}

$bin = New-Item "$Folder/bin" -ItemType Directory
Set-Program $bin/wiber "exec '$((Get-CliCommand) -join "' '")' `"`$@`""
Set-Program $bin/wiber-node "exec '$((Get-InternalType Admin.Processes.NodeExecutable)::Locate())' `"`$@`""
Set-Program $bin/python3 'echo handled'
$env:PATH, $env:TMPDIR = "${bin}:$env:PATH", $Folder
$env:WIBER_KAFKA ??= Get-Item "$docs/../extensions/KafkaBridge/bin/*/net*/wiber-kafka" | Sort-Object LastWriteTime -Bottom 1
$env:TZ, $env:TERM, $env:LC_ALL = 'Europe/Berlin', 'xterm', 'C.UTF-8'
[TimeZoneInfo]::ClearCachedData()
$usages = (Select-String '^(wiber[a-z -]+) [A-Z].*\[options\]$' "$docs/reference/commands.md" -CaseSensitive).Matches
$needArguments = $usages.ForEach({ $_.Groups[1].Value })
$unused = [Collections.Generic.HashSet[string]] [string[]] ($rules.Keys + $pages.Keys + $comparedBy.Keys)

foreach ($file in Get-Item "$docs/guides/*.md", "$docs/concepts.md", "$docs/troubleshooting.md" | Where-Object BaseName -Match $PagePattern) {
    $page = $pages[$file.BaseName] ?? @{}
    $null = $unused.Remove($file.BaseName)
    $steps = Get-Step (Get-Content $file -Raw) $page.Contains('Blocks')
    if (-not $steps) { continue }

    $pageFolder = New-Item "$Folder/$($file.BaseName)" -ItemType Directory
    Set-Location $pageFolder
    Set-Program charge, render, price 'echo handled'
    try {
        $null = Start-WiberCluster -Nodes ($page.Nodes ?? 1) -Kafka -Timeout 60 *>&1
        $null = . ($page.Setup ?? {}) *>&1
        foreach ($step in $steps) {
            if (-not $step.Text) { Get-OutputVerdict $step.Shows; continue }

            # Fixtures delete files in the current folder, which the previous command may have changed.
            Set-Location $pageFolder
            $code, $label = $step.Text, ("$($file.BaseName): $($step.Text)" -replace '\s+', ' ')
            foreach ($placeholder in $page.Fill.Keys) { $code = $code.Replace($placeholder, $page.Fill[$placeholder]) }
            $pattern = "$($rules.Keys.Where({ $label -cmatch $_ }, 'First'))"
            $null = $unused.Remove($pattern)
            try {
                if ($step.IsInline -and $code -cin $needArguments) { "mention $label" }
                elseif ($rules[$pattern] -is [string]) {
                    "listed $label ($($rules[$pattern]))"
                    if ($step.Shows) { Get-OutputVerdict $step.Shows }
                }
                else {
                    # Dot-sourcing keeps the variables of a statement for the next one.
                    $output = . ($rules[$pattern] ?? { . Invoke-Step }) *>&1
                    if ($step.Shows) { Assert-Output $step.Shows ($output | Out-String -Width 120) -AnyNumber:($label -cmatch $varying) }
                    "ran $label"
                }
            }
            catch {
                $isMention = $step.IsInline -and $code -match '^\w+-\w+$' -and $_.FullyQualifiedErrorId -match '^MissingMandatoryParameter'
                $isMention ? "mention $label" : "FAILED $label => $_" -replace '\s+', ' '
            }
        }
    }
    catch { "FAILED $($file.BaseName) => $_" }
    finally {
        Set-Location $pageFolder
        Get-WiberHandler | Unregister-WiberHandler
        $null = Stop-Cluster *>&1

        # A Kafka bridge of this page would reconnect to the next page's cluster, whose ports are the same, and create its topics there.
        Get-Process wiber-kafka -ErrorAction Ignore | Where-Object { $_.Parent.Id -eq $PID } | Stop-Process -Force
    }
}

if (-not $PagePattern) { $unused | ForEach-Object { "FAILED the entry '$_' matches nothing; remove it" } }
