#!/usr/bin/env pwsh
<#
.SYNOPSIS
    Attaches the files of a release to its tag on GitHub, and publishes the packages to the feeds whose keys are set.
.DESCRIPTION
    Needs the GitHub CLI, gh. The keys are the environment variables NUGET_API_KEY and PSGALLERY_API_KEY. After a failure, run it again.
.EXAMPLE
    ./deploy/Publish-Release.ps1 -WhatIf
    Lists the steps, and publishes nothing.
#>
#Requires -Version 7.6
[CmdletBinding(SupportsShouldProcess)]
param(
    # The folder of the release.
    [string] $Path = (Join-Path $PSScriptRoot '..' 'out' 'release')
)

Set-StrictMode -Version Latest
$ErrorActionPreference, $PSNativeCommandUseErrorActionPreference = 'Stop', $true

$files = Get-ChildItem -LiteralPath $Path
$module = @($files | Where-Object Name -Like 'wiber-*-module.zip')
if ($module.Count -ne 1) {
    throw "$Path does not contain exactly one release; run: dotnet build deploy/packages.proj -t:Release"
}

$version = $module[0].Name -replace '^wiber-|-module\.zip$'
$tag = "v$version"

# gh publishes a release only after it has uploaded all files, so an existing one is complete.
if ($PSCmdlet.ShouldProcess("$tag with $($files.Count) files", 'Create the GitHub release') -and
    $tag -notin (gh release list --exclude-drafts --json tagName --jq '.[].tagName')) {
    gh release create $tag --verify-tag --title "Wiber $version" --notes 'See CHANGELOG.md and docs/guides/installation.md.' $files.FullName
}

if ($env:NUGET_API_KEY) {
    # The tool's main package comes last, because it cannot be installed without those of the systems.
    foreach ($package in $files | Where-Object Extension -EQ '.nupkg' | Sort-Object { $_.Name -eq "Wiber.$version.nupkg" }, Name) {
        if ($PSCmdlet.ShouldProcess($package.Name, 'Publish to NuGet')) {
            dotnet nuget push $package.FullName --source https://api.nuget.org/v3/index.json --api-key $env:NUGET_API_KEY --skip-duplicate
        }
    }
}
else {
    Write-Host 'Skipping NuGet, because NUGET_API_KEY is not set'
}

if (-not $env:PSGALLERY_API_KEY) {
    Write-Host 'Skipping the PowerShell Gallery, because PSGALLERY_API_KEY is not set'
}
elseif ($PSCmdlet.ShouldProcess($module[0].Name, 'Publish to the PowerShell Gallery')) {
    $work = [IO.Directory]::CreateTempSubdirectory('wiber-release-').FullName
    try {
        Expand-Archive -LiteralPath $module[0].FullName $work
        Publish-PSResource -Path "$work/Wiber" -Repository PSGallery -ApiKey $env:PSGALLERY_API_KEY
    }
    finally {
        Remove-Item -LiteralPath $work -Recurse -Force
    }
}
