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
Get-ChildItem -LiteralPath $root -Directory | Where-Object { ($_.Name -as [version]) -ge $version } | Remove-Item -Recurse -Force

[string] $target = Join-Path $root $version
Copy-Item -LiteralPath $Path -Destination $target -Recurse
Write-Host "installed in $target"
