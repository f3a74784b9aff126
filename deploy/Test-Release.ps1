#!/usr/bin/env pwsh
<#
.SYNOPSIS
    Verifies the checksums of a release, and runs its tool, its server archive and its module on this system.
.DESCRIPTION
    Installs them only into a temporary folder. `dotnet build deploy/packages.proj -t:Release` creates the release.
#>
#Requires -Version 7.6
[CmdletBinding()]
param(
    # The folder of the release.
    [string] $Path = (Join-Path $PSScriptRoot '..' 'out' 'release')
)

Set-StrictMode -Version Latest
$ErrorActionPreference, $ProgressPreference, $PSNativeCommandUseErrorActionPreference = 'Stop', 'SilentlyContinue', $true
$Path = Convert-Path -LiteralPath $Path

function Test-Checksum {
    $actual = Get-ChildItem -LiteralPath $Path | Where-Object Name -NE SHA256SUMS |
        ForEach-Object { "$((Get-FileHash -LiteralPath $_.FullName).Hash)  $($_.Name)" }
    if ($differences = Compare-Object @($actual) @(Get-Content -LiteralPath "$Path/SHA256SUMS")) {
        throw "SHA256SUMS does not match: $(($differences.InputObject -replace '^\w+ +' | Sort-Object -Unique) -join ', ')"
    }
}

function Test-Cli([string] $Folder) {
    $reported = & "$Folder/wiber" --version
    if ($reported -ne "wiber $version") {
        throw "the CLI in $Folder reports '$reported' instead of version $version"
    }

    & "$Folder/wiber" demo
}

# In another process, because a session cannot unload a module's assemblies.
function Test-Module([string] $Module, [string] $Programs) {
    Start-Job {
        $ErrorActionPreference = 'Stop'
        $env:WIBER_NODE = $null
        if ($using:Programs) { $env:PATH = $using:Programs + [IO.Path]::PathSeparator + $env:PATH }
        Import-Module $using:Module
        Start-WiberCluster -Ephemeral -Timeout 120
        try {
            New-WiberQueue smoke
            $null = Register-WiberHandler smoke { "ran $($_.Payload)" }
            $output = 'job' | Start-WiberJob smoke | Receive-WiberJob -Wait
            if ("$output" -ne 'ran job') { throw "the job returned '$output' instead of 'ran job'" }
        }
        finally {
            Get-WiberHandler | Unregister-WiberHandler
            Stop-WiberCluster -Force
        }
    } | Receive-Job -Wait -AutoRemoveJob | Out-Null
}

Write-Host 'Verifying the checksums'
Test-Checksum
$version = (Get-ChildItem -LiteralPath $Path -Filter 'wiber-*-module.zip').Name -replace '^wiber-|-module\.zip$'
$system = "$($IsWindows ? 'win' : $IsMacOS ? 'osx' : 'linux')-$([Runtime.InteropServices.RuntimeInformation]::OSArchitecture)".ToLowerInvariant()
$work = [IO.Directory]::CreateTempSubdirectory('wiber-release-').FullName
try {
    Write-Host 'Testing the tool'
    $null = dotnet tool install Wiber --version $version --source $Path --tool-path "$work/tool"
    Test-Cli "$work/tool"

    Write-Host "Testing the archive for $system"
    $server = (New-Item "$work/server" -ItemType Directory).FullName
    if ($IsWindows) {
        Expand-Archive -LiteralPath "$Path/wiber-$version-$system.zip" $server
    }
    else {
        tar -xzf "$Path/wiber-$version-$system.tar.gz" -C $server --strip-components=1
    }

    Test-Cli $server
    Test-Module "$server/Modules/Wiber" $server

    Write-Host 'Testing the module'
    Expand-Archive -LiteralPath "$Path/wiber-$version-module.zip" "$work/module"
    Test-Module "$work/module/Wiber"
    Write-Host "Wiber $version passed on $system"
}
finally {
    Remove-Item -LiteralPath $work -Recurse -Force -ErrorAction Continue
}
