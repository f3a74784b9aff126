<#
.SYNOPSIS
    Copies a built Wiber module into the current user's module folder.
.DESCRIPTION
    Import-Module loads the highest installed version, so this script removes installed versions that are the same or higher.
    Lower versions stay, because open sessions and their nodes may use them.
#>
[CmdletBinding()]
param(
    # The folder that contains Wiber.psd1.
    [Parameter(Mandatory)]
    [string] $Path
)

Set-StrictMode -Version Latest
$ErrorActionPreference = 'Stop'

[version] $version = (Import-PowerShellDataFile -LiteralPath (Join-Path $Path 'Wiber.psd1')).ModuleVersion

# Without DoNotVerify, GetFolderPath returns an empty string for a folder that does not exist yet.
[string] $root = if ($IsWindows) {
    Join-Path ([Environment]::GetFolderPath('MyDocuments', 'DoNotVerify')) 'PowerShell' 'Modules' 'Wiber'
}
else {
    # PowerShell uses the XDG folders on macOS too.
    Join-Path ($env:XDG_DATA_HOME ? $env:XDG_DATA_HOME : (Join-Path $HOME '.local' 'share')) 'powershell' 'Modules' 'Wiber'
}

$null = New-Item $root -ItemType Directory -Force

# PowerShell ignores a folder whose name is not a version. Only whole folders are renamed, so a failure leaves no partial module.
[string] $staging = Join-Path $root "staging-$([guid]::NewGuid())"
[string] $target = Join-Path $root $version
$null = New-Item $staging -ItemType Directory
try {
    Copy-Item -LiteralPath $Path -Destination (Join-Path $staging 'new') -Recurse
    foreach ($old in @(Get-ChildItem -LiteralPath $root -Directory | Where-Object { ($_.Name -as [version]) -ge $version })) {
        try {
            [IO.Directory]::Move($old.FullName, (Join-Path $staging $old.Name))
        }
        catch {
            throw "Cannot replace $($old.FullName). Close the sessions that imported it, and install again. $($_.Exception.Message)"
        }
    }

    [IO.Directory]::Move((Join-Path $staging 'new'), $target)
}
finally {
    Remove-Item -LiteralPath $staging -Recurse -Force -ErrorAction SilentlyContinue
}

Write-Host "installed in $target"
