#!/usr/bin/env pwsh
<#
.SYNOPSIS
    Builds the manual as a site in out/site, and fails on a broken link or anchor.
#>
#Requires -Version 7.6
[CmdletBinding()]
param(
    # The URL under which the repository's files can be browsed. Without it, a link to a source file becomes plain text.
    [string] $SourceUrl,

    # Serves the result on localhost:8080. Search does not work in pages that are opened as files.
    [switch] $Serve
)

Set-StrictMode -Version Latest
$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true

$root = [IO.Path]::GetFullPath("$PSScriptRoot/../..")
$source = Join-Path $root 'out/site-source'
$openApi = 'Wiber.Node/Api/openapi.json'

function Get-RepositoryPath([string] $Path) { [IO.Path]::GetRelativePath($root, $Path).Replace('\', '/') }

function Write-Page([string] $Path, [string[]] $Lines) { $null = New-Item "$source/$Path" -Force -Value ($Lines -join "`n") }

# Points the relative links of a page at the site's pages, or at the repository. Code is matched only to skip it.
function Convert-Link([IO.FileInfo] $Page, [hashtable] $SitePaths) {
    $codeOrLink = '(?s)```.*?```|`[^`]*`|(?<!!)\[((?:`[^`]*`|[^][`])+)\]\((?!\w+:)([^)#\s]+)([^)\s]*)\)'
    [IO.File]::ReadAllText($Page) -replace $codeOrLink, {
        $match, $text, $link, $anchor = $_.Groups.Value
        $file = Join-Path $Page.DirectoryName $link
        $target = Get-RepositoryPath $file

        # docfx reports the missing files.
        if (-not $link -or $target -like 'docs/images/*' -or -not (Test-Path -LiteralPath $file)) { $match }
        elseif ($SitePaths[$target]) { "[$text](~/$($SitePaths[$target])$anchor)" }
        elseif ($SourceUrl) { "[$text]($SourceUrl/$target$anchor)" }
        else { $text }
    }
}

# The sidebar has the headings of the manual's index, and under each one the pages that it links.
function Get-Sidebar([string] $Index) {
    $listed = [Collections.Generic.HashSet[string]]::new()
    $level = '#'
    '# [Overview](README.md)'
    foreach ($match in [regex]::Matches($Index, '(?m)^## (.+)|\]\((\w[\w/-]*\.md)\)')) {
        $heading, $page = $match.Groups[1, 2].Value
        if ($heading) {
            $level = '##'
            "# $heading"
        }
        elseif ($listed.Add($page)) {
            $title = Select-String '^# (.+)' -LiteralPath "$root/docs/$page" -List
            "$level [$($title.Matches.Groups[1])]($page)"
        }
    }
}

$source, "$root/out/site" | Where-Object { Test-Path -LiteralPath $_ } |
    ForEach-Object { Remove-Item -LiteralPath $_ -Recurse -Force }

$pages = @(
    Get-ChildItem -LiteralPath $root, "$root/samples" -Filter *.md
    Get-ChildItem -LiteralPath "$root/docs" -Filter *.md -Recurse
)
$sitePaths = @{ 'README.md' = 'index.md'; $openApi = 'http/index.md' }
$pages | ForEach-Object { Get-RepositoryPath $_ } | ForEach-Object { $sitePaths[$_] ??= $_ }
$pages | ForEach-Object { Write-Page $sitePaths[(Get-RepositoryPath $_)] (Convert-Link $_ $sitePaths) }

& "$PSScriptRoot/ConvertFrom-OpenApi.ps1" "$root/$openApi" | ForEach-Object { Write-Page "http/$($_.Name).md" $_.Lines }
Write-Page docs/toc.md (Get-Sidebar (Get-Content -LiteralPath "$root/docs/README.md" -Raw))
Write-Page toc.md @(
    '# [Manual](docs/)'
    '# [Cmdlets](docs/reference/cmdlets.md)'
    '# [CLI](docs/reference/commands.md)'
    '# [HTTP](http/)'
    '# [C#](api/)'
    '# [Changelog](CHANGELOG.md)'
)

Copy-Item -LiteralPath "$root/docs/images" "$source/docs" -Recurse
Copy-Item -LiteralPath "$PSScriptRoot/docfx.json", "$root/extensions/Gateway/Dashboard/icon.svg" $source

Push-Location -LiteralPath $PSScriptRoot
try {
    dotnet tool restore
    dotnet docfx metadata "$source/docfx.json"
    dotnet docfx build "$source/docfx.json" --warningsAsErrors

    # No page uses the manifest, which has the paths of the build machine.
    Remove-Item -LiteralPath "$root/out/site/manifest.json"
    if ($Serve) { dotnet docfx serve "$root/out/site" }
}
finally {
    Pop-Location
}
