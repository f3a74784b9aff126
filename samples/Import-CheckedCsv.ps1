#Requires -Version 7.6

<#
.SYNOPSIS
    Returns every row of a CSV file, or throws before it returns any.
.DESCRIPTION
    Import-Csv silently loses data after an unbalanced quote, and in a row with too many fields. This script rejects such a file,
    and one without rows. It skips empty rows and the lines above the header, and accepts commas, semicolons and tabs.
    The file must be UTF-8 or UTF-16, and fit in memory.
.EXAMPLE
    ./Import-CheckedCsv.ps1 customers.csv -Column Customer
#>
param(
    # The CSV file.
    [Parameter(Mandatory)]
    [string] $Path,

    # A column that every row must fill. Its name identifies the header, so choose one that does not occur as a value.
    [Parameter(Mandatory)]
    [string] $Column
)

$ErrorActionPreference = 'Stop'

function Find-Header([string[]] $Lines) {
    $delimiter = '(?<delimiter>[,;\t])'
    $padding = '[\p{Zs}"]*'
    $candidates = @($Lines | Select-String "(^|$delimiter)$padding$([regex]::Escape($Column))$padding($delimiter|$)")
    if ($candidates.Count -ne 1) {
        throw "$Path has $($candidates ? 'more than one' : 'no') header with the column $Column"
    }

    # A single column has no delimiter, and its values may contain commas.
    $found = $candidates[0].Matches[0].Groups['delimiter']
    @{ LinesAbove = $candidates[0].LineNumber - 1; Delimiter = $found.Success ? $found.Value : "`t" }
}

# Returns the column names, after checking each row against them. TextFieldParser cannot supply the values too, because it
# removes empty lines inside quotes.
function Get-ColumnName([string] $Table, [hashtable] $Header) {
    $parser = [Microsoft.VisualBasic.FileIO.TextFieldParser]::new([IO.StringReader] $Table)
    $parser.Delimiters = $Header.Delimiter
    try {
        $names = $parser.ReadFields()
        while ($null -ne ($fields = $parser.ReadFields())) {
            if (-join $fields -and $fields.Count -ne $names.Count) {
                throw "$Path has $($fields.Count) fields instead of $($names.Count): $fields"
            }
        }
    }
    catch [Microsoft.VisualBasic.FileIO.MalformedLineException] {
        throw "$Path has an unbalanced quote in line $($Header.LinesAbove + $parser.ErrorLineNumber)"
    }

    $unnamed = 0
    foreach ($name in $names) {
        $name ? $name : 'H' + ++$unnamed
    }
}

$lines = @(Get-Content -LiteralPath $Path)
$header = Find-Header $lines
$table = ($lines | Select-Object -Skip $header.LinesAbove) -join "`n"
if ($table.Contains([char] 0xFFFD)) {
    throw "$Path is neither UTF-8 nor UTF-16"
}

# Without the leading line break, ConvertFrom-Csv would skip a header that starts with # as a comment.
$rows = "`n$table" |
    ConvertFrom-Csv -Delimiter $header.Delimiter -Header (Get-ColumnName $table $header) |
    Where-Object { -join $_.PSObject.Properties.Value -match '\S' } |
    Select-Object -Skip 1
if (-not $rows) {
    throw "$Path has no rows"
}

if ($rows | Where-Object { $_.$Column -notmatch '\S' }) {
    throw "$Path has a row without a $Column"
}

$rows
