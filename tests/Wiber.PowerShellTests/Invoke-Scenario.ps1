# What stands between `dotnet test` and Pester: runs the scenarios of files, or only lists them, and writes each as a line of JSON.
param(
    # The manifest of Pester.
    [Parameter(Mandatory)]
    [string] $Pester,

    # Files with scenarios.
    [Parameter(Mandatory)]
    [string[]] $Path,

    # Where the lines go.
    [Parameter(Mandatory)]
    [string] $Result,

    # A file with the names of those to run, one a line. Default: all.
    [string] $Only,

    # Run none.
    [switch] $List
)

Import-Module $Pester

# A name as people read it: <Line> in it stands for what the row of data has there.
function Get-ScenarioName {
    param($Item)
    $name = [regex]::Replace($Item.Name, '<(\w+)>', {
            param($match)
            $key = $match.Groups[1].Value
            $value = if ($key -eq '_') { $Item.Data } elseif ($Item.Data -is [Collections.IDictionary]) { $Item.Data[$key] }
            if ($null -eq $value) { $match.Value } else { "$value" }
        })
    $name.Trim() -replace '\s+', ' '
}

# Why a file, a block or a scenario failed, and where; the way there through Pester tells nobody anything.
function Get-Failure {
    param($Item)
    $own = [regex]::Escape((Split-Path $Pester)) + '|' + [regex]::Escape($PSCommandPath) + '|<No file>'
    $Item.ErrorRecord | ForEach-Object { "$_"; $_.ScriptStackTrace -split '\r?\n' -notmatch $own }
}

function Write-Scenario {
    param([string] $Name, [string] $Outcome, [string[]] $Failure, $Item)
    [ordered]@{
        Name     = $Name
        File     = $file
        Line     = [int] $Item.StartLine
        Outcome  = $Outcome
        Duration = "$($Item.Duration ?? [timespan]::Zero)"
        Failure  = $Failure -join "`n"
    } | ConvertTo-Json -Compress | Add-Content $Result -Encoding utf8NoBOM
}

function Write-Block {
    param($Block, [string] $Prefix)
    foreach ($test in $Block.Tests) {
        [string] $outcome = $test.ShouldRun ? $test.Result : 'Skipped'
        Write-Scenario "$Prefix$(Get-ScenarioName $test)" $outcome (Get-Failure $test) $test
    }

    foreach ($inner in $Block.Blocks) {
        Write-Block $inner "$Prefix$(Get-ScenarioName $inner): "
    }

    if ($Block.ErrorRecord) {
        Write-Scenario "$Prefix(what is done before and after)" 'Failed' (Get-Failure $Block) $Block
    }
}

$configuration = New-PesterConfiguration
$configuration.Run.PassThru = $true
$configuration.Run.SkipRun = [bool] $List
$configuration.Output.Verbosity = 'Detailed'
if ($env:WIBER_WINE) {
    # CONTRIBUTING.md lists the features that Wine lacks.
    $configuration.Filter.ExcludeTag = 'NotOnWine'
}

$names = $Only ? [Collections.Generic.HashSet[string]] [string[]] (Get-Content $Only) : $null

# The second pass repeats the scenarios that have the tag Isolated. WIBER_ISOLATED=all adds the others of their files, except for those
# that need a shared process, or that start their handlers in another session.
function Test-Isolated {
    param([object] $Test, [object] $Block)
    $Test.Tag -contains 'Isolated' -or ($env:WIBER_ISOLATED -eq 'all' -and
        @($Test.Tag; $Block.Tag) -notcontains 'InProcess' -and "$($Test.ScriptBlock)" -notmatch 'Invoke-PowerShell|Start-Pipeline')
}

# Pester chooses by line, and the rows of a scenario's data share one: those that are not wanted are taken away when it has found them all.
# The editors' runners hook in here too.
$choose = {
    param($Context)
    function Select-Scenario {
        param($Block, [string] $Prefix)
        foreach ($item in @($Block.Order)) {
            $name = "$Prefix$(Get-ScenarioName $item)"
            if ($item.ItemType -ne 'Test') {
                Select-Scenario $item "${name}: "
            }
            elseif (($Only -and -not $names.Contains($name)) -or ($passPrefix -and -not (Test-Isolated $item $Block))) {
                $null = $Block.Tests.Remove($item)
                $null = $Block.Order.Remove($item)
            }
        }
    }

    Select-Scenario $Context.Block $passPrefix
}
& (Get-Module Pester) { $script:additionalPlugins = New-PluginObject -Name Choice -ContainerDiscoveryEnd $args[0] } $choose

foreach ($passPrefix in '', 'With -Isolated: ') {
    if ($passPrefix) {
        $global:PSDefaultParameterValues['Register-WiberHandler:Isolated'] = $true
    }

    $files = $passPrefix ? (Select-String -Pattern '-Tag Isolated' -LiteralPath $Path -List).Path : $Path
    if ($files) {
        $configuration.Run.Path = [string[]] $files
        foreach ($container in (Invoke-Pester -Configuration $configuration).Containers) {
            $file = $container.Item.FullName
            Write-Block $container $passPrefix
        }
    }
}
