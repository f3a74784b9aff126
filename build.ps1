#!/usr/bin/env pwsh
<#
.SYNOPSIS
    Builds, tests, packs and installs the Wiber module.
.DESCRIPTION
    Build creates an importable module in out/Wiber/VERSION, with its help, the portable node and the wiber CLI. Test runs the scenarios in
    tests/Wiber.PowerShellTests. Pack creates all packages in out/packages (see docs/guides/installation.md). Install precompiles the
    programs, and installs the module and the CLI for the current user.
.EXAMPLE
    ./build.ps1
    Builds the module.
.EXAMPLE
    ./build.ps1 -Task Build, Test
    Builds the module and runs the Pester scenarios, which dotnet test also runs.
.EXAMPLE
    ./build.ps1 -Task Install; Import-Module Wiber
    Installs the module and the CLI, and imports the module.
.EXAMPLE
    ./build.ps1 -Task Install -Native
    Installs native programs, which start faster and take several times as long to build.
#>
#Requires -Version 7.6
[CmdletBinding()]
param(
    # The tasks to run. They always run in the order Build, Test, Pack, Install.
    [ArgumentCompletions('Build', 'Test', 'Pack', 'Install')]
    [string[]] $Task = 'Build',

    # The build configuration of Build and Test. Pack and Install use Release.
    [ValidateSet('Release', 'Debug')]
    [string] $Configuration = 'Release',

    # The names of the scenarios that Test runs. Wildcards are permitted. Default: all.
    [string[]] $Scenario = '*',

    # Builds Native AOT programs, which needs Linux or macOS and a C compiler. Without it, Install keeps the kind of programs that is
    # installed. -Native:$false returns to the default kind, ReadyToRun.
    [switch] $Native
)

Set-StrictMode -Version Latest
$ErrorActionPreference = 'Stop'

$out = Join-Path $PSScriptRoot 'out'
$modules = Join-Path $out 'Wiber'
$options = @(
    '-nologo', '-verbosity:minimal', '-property:NextCommand=Start-WiberCluster -Ephemeral'
    if ($PSBoundParameters.ContainsKey('Native')) { "-property:Native=$Native" }
)

function Invoke-Target([string] $Target, [string] $Configuration = 'Release') {
    & dotnet msbuild (Join-Path $PSScriptRoot 'deploy' 'packages.proj') @options "-target:$Target" "-property:Configuration=$Configuration"
    if ($LASTEXITCODE -ne 0) {
        throw "$Target failed with exit code $LASTEXITCODE"
    }
}

# The folder of the last build, which writes the manifest last.
function Get-BuiltModule {
    $manifests = Get-ChildItem -LiteralPath $modules -Filter 'Wiber.psd1' -Recurse -Depth 1
    ($manifests | Sort-Object LastWriteTimeUtc | Select-Object -Last 1).DirectoryName
}

function Build-Module {
    Invoke-Target BuildModule $Configuration

    # Each commit has its own version, and each version its own folder. Windows cannot remove one that a session has imported.
    [string] $built = Get-BuiltModule
    Get-ChildItem -LiteralPath $modules | Where-Object FullName -NE $built | Remove-Item -Recurse -Force -ErrorAction SilentlyContinue
    Write-Host "module in $built"
}

function Test-Module {
    # dotnet test has no wildcards, but finds the texts between them.
    $filters = foreach ($pattern in $Scenario) {
        $texts = $pattern -split '\*' -ne '' -replace '[\\()&|=!~]', '\$0'
        @($texts | ForEach-Object { "DisplayName~$_" }) -join '&'
    }

    # The environment passes the filter to dotnet test without further quoting.
    $previous = $env:VSTestTestCaseFilter
    try {
        $env:VSTestTestCaseFilter = if ($filters -notcontains '') { $filters -join '|' }
        Invoke-Target TestModule $Configuration
    }
    finally {
        $env:VSTestTestCaseFilter = $previous
    }
}

function New-Package {
    Invoke-Target Pack
    Get-ChildItem (Join-Path $out 'packages') | Write-Host
}

function Install-Wiber {
    if (Get-Module Wiber) {
        Write-Warning 'This session keeps the Wiber module that it has imported. Start a new PowerShell after the install.'
    }

    Invoke-Target Install

    # The SDK changes the PATH only for later sessions, if at all.
    $tools = Join-Path $(if ($env:DOTNET_CLI_HOME) { $env:DOTNET_CLI_HOME } else { $HOME }) '.dotnet' 'tools'
    if ($tools -notin ($env:PATH -split [IO.Path]::PathSeparator)) {
        $env:PATH += [IO.Path]::PathSeparator + $tools
    }
}

# pwsh -File hands a list over as one text.
$tasks = $Task -split ',' -ne ''
$known = 'Build', 'Test', 'Pack', 'Install'
if ($unknown = $tasks | Where-Object { $_ -notin $known }) {
    throw "unknown task $($unknown -join ', '); the valid tasks are $($known -join ', ')"
}

foreach ($each in $known | Where-Object { $_ -in $tasks }) {
    switch ($each) {
        'Build' { Build-Module }
        'Test' { Test-Module }
        'Pack' { New-Package }
        'Install' { Install-Wiber }
    }
}
