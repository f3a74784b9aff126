<#
.SYNOPSIS
    Returns the Markdown pages of the HTTP reference: one for each operation and schema, an index and a table of contents.
.DESCRIPTION
    docfx reads only Swagger 2.0, and a viewer that renders in the browser would be missing from the site's search.
#>
param([Parameter(Mandatory)] [string] $Path)

# Most OpenAPI fields are optional.
Set-StrictMode -Version 1
$api = Get-Content -LiteralPath $Path -Raw | ConvertFrom-Json -AsHashtable

function Resolve-Reference([hashtable] $Item) {
    if (-not $Item['$ref']) { return $Item }
    $target = $api
    $Item['$ref'] -split '/' -ne '#' | ForEach-Object { $target = $target[$_] }
    $target
}

function Format-Type([hashtable] $Schema) {
    if ($Schema['$ref'] -match '/schemas/(\w+)$') { return "[$($Matches[1])](schema-$($Matches[1]).md)" }
    $Schema = Resolve-Reference $Schema
    @(
        if ($Schema.oneOf) { $Schema.oneOf.ForEach({ Format-Type $_ }) -join ' or ' }
        elseif ($Schema.enum) { $Schema.enum.ForEach({ "``$($_ ?? 'null')``" }) -join ', ' }
        elseif ($Schema.items) { "array of $(Format-Type $Schema.items)$(if ($Schema.type -contains 'null') { ', or null' })" }
        else { ($Schema.type ?? 'any') -join ' or ' }

        foreach ($key in $Schema.Keys -match '^(format|default|pattern|min.+|max.+)$') {
            "$key ``$(ConvertTo-Json $Schema[$key] | ForEach-Object Trim '"')``"
        }
    ) -join '; '
}

function Format-Content([hashtable] $Content) {
    foreach ($type in $Content.Keys) {
        "``$type``: $(Format-Type $Content[$type].schema). $($Content[$type].schema.description)"
    }
}

function Format-Row([string[]] $Cells) { "| $($Cells -replace '\n', '<br>' -replace '\|', '\|' -join ' | ') |" }

function Format-Field([hashtable] $Schema, [string] $Prefix) {
    foreach ($name in $Schema.properties.Keys) {
        $field = $Schema.properties[$name]
        $label = "``$Prefix$name``$(if ($name -in $Schema.required) { ' (required)' })"
        Format-Row $label, (Format-Type $field), ($field.description ?? (Resolve-Reference $field).description)
        Format-Field $field "$Prefix$name."
        Format-Field $field.items "$Prefix$name[]."
    }
}

function Format-Operation([hashtable] $Operation) {
    "# $($Operation.title)", '', "$($Operation.summary).", '', $Operation.description
    if ($Operation.parameters) { '', '## Parameters', '', '| Name | In | Type | Description |', '|---|---|---|---|' }
    foreach ($each in $Operation.parameters.ForEach({ Resolve-Reference $_ })) {
        $label = "``$($each.name)``$(if ($each.required) { ' (required)' })"
        Format-Row $label, $each.in, (Format-Type $each.schema), $each.description
    }

    if ($Operation.requestBody) { '', '## Request body', ''; @(Format-Content $Operation.requestBody.content) -replace '^', '- ' }
    '', '## Responses', '', '| Status | Description | Body and headers |', '|---|---|---|'
    foreach ($status in $Operation.responses.Keys | Sort-Object) {
        $response = Resolve-Reference $Operation.responses[$status]
        $headers = @(foreach ($name in $response.headers.Keys) { "``$name``: $($response.headers[$name].description)" })
        Format-Row $status, $response.description, (@(Format-Content $response.content) + $headers -join "`n")
    }
}

$operations = foreach ($route in $api.paths.Keys) {
    foreach ($method in @($api.paths[$route].Keys) -ne 'parameters') {
        $operation = $api.paths[$route][$method]
        $operation.title = "$($method.ToUpperInvariant()) $route"
        $operation.parameters = @($api.paths[$route].parameters; $operation.parameters) -ne $null
        $operation
    }
}

$toc = @('# [Overview](index.md)')
$index = '# HTTP routes', '', $api.info.description, '', $api.components.securitySchemes.token.description
foreach ($tag in $api.tags.name) {
    $toc += "# $tag"
    $index += '', "## $tag", '', '| Route | Summary |', '|---|---|'
    foreach ($operation in $operations.Where({ $tag -in $_.tags })) {
        $link = "[$($operation.title)]($($operation.operationId).md)"
        $toc += "## $link"
        $index += Format-Row $link, $operation.summary
        @{ Name = $operation.operationId; Lines = Format-Operation $operation }
    }
}

$toc += '# Schemas'
foreach ($name in $api.components.schemas.Keys | Sort-Object) {
    $schema = $api.components.schemas[$name]
    $toc += "## [$name](schema-$name.md)"
    $header = "# $name", '', $schema.description, '', '| Field | Type | Description |', '|---|---|---|'
    @{ Name = "schema-$name"; Lines = $header + @(Format-Field $schema) }
}

@{ Name = 'index'; Lines = $index }
@{ Name = 'toc'; Lines = $toc }
