# Pester's Mock copies a cmdlet's parameters without their transformations. Every documented argument must bind to the copy too.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    Import-Module (Get-ModulePath) -Global
    $cmdlets = Get-Command -Module Wiber -CommandType Cmdlet
    $docs = Join-Path $PSScriptRoot '..' '..' 'docs'

    # Returns the calls of Wiber cmdlets in a script that do not depend on its variables or subexpressions.
    function Find-LiteralCall {
        param([string] $Code)
        $tree = [Management.Automation.Language.Parser]::ParseInput($Code, [ref] $null, [ref] $null)
        $isCall = { $args[0] -is [Management.Automation.Language.CommandAst] -and $args[0].GetCommandName() -like '*-Wiber*' }
        $isComputed = {
            ($args[0] -is [Management.Automation.Language.CommandAst] -and $args[0] -ne $call) -or
            $args[0] -is [Management.Automation.Language.ParenExpressionAst] -or
            ($args[0] -is [Management.Automation.Language.VariableExpressionAst] -and -not $args[0].IsConstantVariable())
        }
        foreach ($call in $tree.FindAll($isCall, $true)) {
            if ($call.GetCommandName() -in $cmdlets.Name -and -not $call.Redirections -and -not $call.Find($isComputed, $false)) {
                $isPiped = $call.Parent.PipelineElements[0] -ne $call
                $isPiped ? "@() | $call" : "$call"
            }
        }
    }

    # Returns the calls that fail, each with its error.
    function Find-RejectedCall {
        param([string[]] $Call)

        # The calls stop nodes and name example hosts, so none may reach a real cmdlet.
        $cmdlets.Name | ForEach-Object { (Get-Command $_).CommandType } | Should -Not -Contain 'Cmdlet'
        foreach ($each in $Call) {
            try { & ([scriptblock]::Create($each)) } catch { "${each}: $_" }
        }
    }
}

AfterAll {
    Remove-Module Wiber
}

Describe 'A mocked cmdlet' {
    BeforeAll {
        foreach ($cmdlet in $cmdlets) {
            Mock $cmdlet.Name
        }
    }

    It 'accepts the calls in the help and the guides' {
        $pages = Get-ChildItem $docs, (Join-Path $docs 'guides'), (Join-Path $docs 'reference') -Filter *.md | Get-Content -Raw
        $blocks = [regex]::Matches("$pages", '(?s)```powershell\r?\n(.*?)```')
        $calls = $blocks | ForEach-Object { Find-LiteralCall $_.Groups[1].Value } | Sort-Object -Unique

        $calls.Count | Should -BeGreaterThan 100
        Find-RejectedCall $calls | Should -BeNullOrEmpty
    }

    It 'accepts every form of every transformed parameter' {
        $forms = @{
            DurationTransformationAttribute = '5', '500ms', '90s', '12h', '7d', '([timespan]::FromSeconds(1))'
            AgeTransformationAttribute = '5', '500ms', '90s', '12h', '7d', '([timespan]::FromSeconds(1))'
            InstantTransformationAttribute = '90s', '2h', '7d', '2026-01-31T12:00:00Z', '([datetime]::Now)'
            FetchStartTransformationAttribute = 'Earliest', 'Latest', '42'
            TextTransformationAttribute = '([datetime]::Now)'
            RateTransformationAttribute = '64000', '500kbit', '10mbit', '1gbit'
            NodeUriTransformationAttribute = '127.0.0.1', '127.0.0.1:9101', 'localhost:9101, http://127.0.0.1:9102'
            CredentialAttribute = '([pscredential]::new("ana", [securestring]::new()))'
            RunTransformationAttribute = 'nightly'
            NoScriptBlockAttribute = @()
            NotBlankAttribute = @()
        }
        $calls = foreach ($cmdlet in $cmdlets) {
            foreach ($parameter in $cmdlet.Parameters.Values) {
                foreach ($kind in $parameter.Attributes.Where({ $_ -is [Management.Automation.ArgumentTransformationAttribute] })) {
                    $forms.ContainsKey($kind.GetType().Name) | Should -BeTrue -Because "$kind needs a row in the table"
                    $set = $cmdlet.ParameterSets.Where({ $parameter.Name -in $_.Parameters.Name }, 'First')
                    $required = $set.Parameters |
                        Where-Object { $_.IsMandatory -and -not $_.ValueFromPipeline -and $_.Name -ne $parameter.Name } |
                        ForEach-Object { "-$($_.Name):" + (@{ ScriptBlock = '{ }'; SwitchParameter = '$true' }[$_.ParameterType.Name] ?? ($_.Name -eq 'Resource' ? 'topics' : '1')) }
                    $pipe = $set.Parameters.Where({ $_.ValueFromPipeline }) ? '@() | ' : ''

                    # All cmdlets inherit the request timeouts from one class, so one form is enough there.
                    $forms[$kind.GetType().Name] |
                        Where-Object { $cmdlet.ImplementingType.GetProperty($parameter.Name).DeclaringType.Name -ne 'ClusterCommand' -or $_ -eq '500ms' } |
                        ForEach-Object { "$pipe$cmdlet $required -$($parameter.Name) $_" }
                }
            }
        }

        $calls.Count | Should -BeGreaterThan 100
        Find-RejectedCall $calls | Should -BeNullOrEmpty
    }

    It 'passes arguments to a filter as typed, as the manual shows' {
        $page = Get-Content (Join-Path $docs 'guides' 'testing.md') -Raw
        $output = . ([scriptblock]::Create([regex]::Match($page, '(?s)```powershell\r?\n(Mock .*?)```').Groups[1].Value))
        $output.Payload | Should -Be 'order 1'
    }
}
