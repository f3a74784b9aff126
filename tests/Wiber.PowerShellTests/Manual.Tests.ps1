# Checks the cmdlet calls on every page of the manual, and runs the README and the recipes as they are printed.

using namespace System.Linq.Expressions
using namespace System.Management.Automation.Language
using namespace System.Runtime.InteropServices

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
    $root = Convert-Path (Join-Path $PSScriptRoot '..' '..')
}

AfterAll {
    Get-WiberHandler | Unregister-WiberHandler
    Stop-ScenarioCluster $cluster
}

Describe 'The cmdlet calls of the manual' {
    BeforeAll {
        $names = (Get-Module Wiber).ExportedCommands.Keys

        # Returns the calls in Markdown that cannot bind. Prose may omit mandatory parameters, and the value of the last one.
        function Find-InvalidCall {
            param([string] $Markdown)
            $found = [regex]::Matches($Markdown, '(?s)```powershell(?<block>.*?)```|```.*?```|`(?<span>[^`]+)`').Where({ $_.Value -cmatch '-Wiber' })
            $scripts = $found.ForEach({ $_.Groups['block'].Value + ($_.Groups['span'].Value -replace '\s+', ' ' -replace '\\\|', '|') })
            foreach ($script in $scripts | Sort-Object -Unique) {
                $tree = [Parser]::ParseInput($script, [ref] $null, [ref] $null)
                foreach ($call in $tree.FindAll({ $args[0] -is [CommandAst] -and $args[0].GetCommandName() -cmatch '^\w+-Wiber\w+$' }, $true)) {
                    if ($call.GetCommandName() -notin $names) {
                        "${call}: unknown cmdlet"
                        continue
                    }

                    [StaticParameterBinder]::BindCommand($call).BindingExceptions.Values.BindingException |
                        Where-Object { $_ -and $_.ErrorId -ne 'MissingArgument' } | ForEach-Object { "${call}: $($_.Message)" }
                }
            }
        }
    }

    It 'name cmdlets and parameters that exist' {
        $pages = @(Get-Item "$root/README.md") + (Get-ChildItem "$root/docs" -Recurse -Filter *.md) | Get-Content -Raw
        (Find-InvalidCall "$pages") -join "`n" | Should -BeNullOrEmpty
    }

    It 'are reported if they are wrong' {
        foreach ($code in '`Get-WiberNod`', '`$x \| Stop-WiberNode -Hard`', '`Get-WiberTopic a b c`', '```powershell Get-WiberNode -Hard 1```') {
            Find-InvalidCall $code | Should -Not -BeNullOrEmpty -Because $code
        }
    }
}

# Each block starts its own cluster. The programs under test are already built, and the monitor needs a terminal.
Describe 'The README' -Tag NotOnWine {
    It 'has PowerShell blocks for messages and jobs that run' {
        (Get-GuideBlock ../../README.md)[0, 2] -replace '(?m)^(\./build\.ps1|Show-WiberMonitor)\b.*' |
            Set-Content "$TestDrive/Readme.ps1"
        $output = Invoke-PowerShell -NonInteractive @"
            Import-Module '$(Get-ModulePath)'
            `$ErrorActionPreference = 'Stop'
            try { & '$TestDrive/Readme.ps1' *>&1 | ForEach-Object { (`$_ | Out-String -Width 80).Trim() } } catch { `$_ | Out-String; exit 1 }
"@
        $LASTEXITCODE | Should -Be 0 -Because "$output"
        $output | Should -Contain '1000'
        $output -like 'Rendered *' | Should -HaveCount 2 -Because "$output"
        "$output" | Should -Not -Match '\b(group|member|lag|partition|offset)'
    }

    It 'has a Pester scenario that finds its bug' {
        (Get-GuideBlock ../../README.md)[1] -replace '-Timeout 2s', '-Timeout 10s' | Set-Content "$TestDrive/Readme.Tests.ps1"
        $output = Invoke-PowerShell -NonInteractive @"
            Import-Module '$(Get-ModulePath)', '$((Get-Module Pester).Path)'
            Set-Location '$TestDrive'
            `$result = Invoke-Pester Readme.Tests.ps1 -PassThru
            ("`$(`$result.Failed.ErrorRecord)" -split '\n')[0]
"@
        $output[-1] | Should -Be @(Get-GuideBlock ../../README.md text)[0] -Because "$output"
    }

    It 'has a block for other shells that runs' {
        if (-not (Test-NetworkNamespace)) {
            Set-ItResult -Skipped -Because 'the default ports need a network namespace'
        }

        $block = [regex]::Match((Get-Content "$root/README.md" -Raw), '(?s)## Other shells.*?```sh(.*?)```').Groups[1].Value
        $folder = New-Item "$TestDrive/shell" -ItemType Directory
        Set-Content "$TestDrive/readme.sh" @"
            cd '$folder'
            wiber() { '$((Get-CliCommand) -join "' '")' "`$@" 2>&1 || exit; }
            trap 'wiber down' EXIT
            $($block -replace '(?m)^dotnet build .*')
"@
        $output = Invoke-PowerShell -NewNetwork "sh -e '$TestDrive/readme.sh'"
        $LASTEXITCODE | Should -Be 0 -Because "$output"
        "$output" | Should -Match 'hello'
    }
}

Describe 'The outbox recipe' -Tag NotOnWine {
    BeforeAll {
        # PowerShell has no SQLite, so this loads the node's. The resolver is not a script block, because finalizers call it too.
        $folder = (Get-Item "$root/Wiber.Node/bin/*/net*/Microsoft.Data.Sqlite.dll")[0].DirectoryName
        $runtime = ($IsWindows ? 'win-' : $IsMacOS ? 'osx-' : 'linux-') + "$([RuntimeInformation]::ProcessArchitecture)".ToLowerInvariant()
        $native = [NativeLibrary]::Load((Convert-Path "$folder/runtimes/$runtime/native/*e_sqlite3.*"))
        $parameters = [DllImportResolver].GetMethod('Invoke').GetParameters().ForEach({ [Expression]::Parameter($_.ParameterType) })
        $resolver = [Expression]::Lambda([DllImportResolver], [Expression]::Constant($native), [ParameterExpression[]] $parameters).Compile()
        [NativeLibrary]::SetDllImportResolver([Reflection.Assembly]::LoadFrom("$folder/SQLitePCLRaw.provider.e_sqlite3.dll"), $resolver)
        $null = [Reflection.Assembly]::LoadFrom("$folder/Microsoft.Data.Sqlite.dll")

        $db = New-Object Microsoft.Data.Sqlite.SqliteConnection "Data Source=$TestDrive/shop.db;Pooling=False"
        $db.Open()
        $create, $store, $relay, $read = Get-GuideBlock outbox.md
        Invoke-Expression "$create`n$store"
        $null = New-WiberTopic orders
    }

    AfterAll {
        $db.Dispose()
    }

    It 'prints what the page shows' {
        Invoke-Expression $relay
        $printed = (Invoke-Expression $read | Out-String) -replace '\e\[[\d;]*m'
        (Get-Content "$root/docs/guides/outbox.md" -Raw) -replace '\s+', ' ' | Should -BeLikeExactly "*text $(-split $printed) ??? In *"
    }

    It 'publishes each committed order once and in order, after a crash before or after any step' {
        $sql = ${function:Invoke-Sql}
        $crash = @{}

        # Closing the connection discards its open transaction, and keeps finally blocks from writing.
        function Step-Crash { if (--$crash.StepsLeft -eq 0) { $db.Close(); throw 'crash' } }
        function Invoke-Sql { Step-Crash; & $sql @args; Step-Crash }
        function Send-WiberMessage { Step-Crash; Wiber\Send-WiberMessage @args; Step-Crash }

        for ($step = 1; $crash.StepsLeft -le 0; $step++) {
            $crash.StepsLeft = $step
            try {
                Add-Order (2 * $step) ana
                Add-Order (2 * $step + 1) ana
                Invoke-Expression $relay
            }
            catch {
                "$_" | Should -Be 'crash'
                $db.Open()
                Invoke-Expression $relay
            }

            $committed = & $sql 'SELECT number FROM orders ORDER BY number' | ForEach-Object { $_['number'] }
            "$((Receive-WiberMessage orders -AsJson).Payload.number)" | Should -Be "$committed" -Because "of crash $step"
            (& $sql 'SELECT count(*) AS n FROM outbox')['n'] | Should -Be 0
        }

        $committed.Count | Should -BeGreaterThan 20
    }

    It 'keeps a rejected message and the later ones' {
        Add-Order 1000 ('x' * 2MB)
        Add-Order 1001 ana
        { Invoke-Expression $relay } | Should -Throw
        (Invoke-Sql 'SELECT count(*) AS n FROM outbox')['n'] | Should -Be 2
    }
}

Describe 'The recipe for a schema change' {
    It 'books each payment once, despite an early producer, a resend and lost commits' {
        $ErrorActionPreference = 'Stop'
        $original, $consumer, $producer, $null = Get-GuideBlock schemas.md
        function Get-Ledger { (Receive-WiberMessage ledger -AsJson).ForEach({ "$($_.Payload.Cents) $($_.Payload.Currency)" }) }

        $null = Invoke-Expression "$original`n$producer"
        Wait-Until { "$((Get-WiberHandler payments).LastError)" -match 'unknown schema 2' } 'the old consumer to reject version 2'
        Get-Ledger | Should -Be '1999 EUR'

        # The producer is rolled back. It resends its last payment, and continues.
        2, 3 | ForEach-Object { Send-WiberMessage payments @{ Number = $_; Euros = 0.29 } -Id "payment-$_" -KeepFirst }
        $null = Invoke-Expression $consumer
        $null = Wait-WiberConsumerGroup booking -Timeout 60
        Get-Ledger | Should -Be '1999 EUR', '500 CHF', '29 EUR'

        # A new group receives every payment again, as after a crash before each commit.
        $null = Invoke-Expression ($consumer -replace 'booking', 'again')
        Wait-Until { (Get-WiberHandler payments).Handled -ge 3 } 'the redelivery'
        Get-Ledger | Should -Be '1999 EUR', '500 CHF', '29 EUR'
    }
}

Describe 'The job recipes' -Tag NotOnWine {
    BeforeAll {
        $ErrorActionPreference = 'Stop'
        $null, $serverScript, $startEverywhere, $legacy, $holidays, $null = Get-GuideBlock job-recipes.md
        Push-Location $TestDrive
    }

    AfterAll { Pop-Location }

    It 'run a job once on every server, including one that is down' {
        Set-Content Clear-Logs.ps1 "'cleared'"
        $null = Invoke-Expression $serverScript
        $null = Invoke-Expression ($serverScript -replace '\$\(.*\)', 'other-server')
        Invoke-Expression $startEverywhere | Should -Be cleared, cleared

        Unregister-WiberHandler cleanup.other-server
        $jobs = Invoke-Expression ($startEverywhere -replace '\| Receive-WiberJob.*')
        $null = $jobs | Where-Object Queue -NE cleanup.other-server | Wait-WiberJob -Timeout 60
        (Get-WiberJob cleanup.other-server).State | Should -Be Waiting

        $null = Invoke-Expression ($serverScript -replace '\$\(.*\)', 'other-server')
        $jobs | Receive-WiberJob -Wait -Timeout 60 | Should -Be cleared, cleared
    }

    It 'end the job of a server that stays down' {
        $null = New-WiberQueue cleanup.gone -StartWithin 1s
        $job = Start-WiberJob cleanup.gone | Wait-WiberJob -Timeout 60 3>$null
        $job.State | Should -Be Dead
        $job.LastError | Should -BeLike '*no worker started the job within 1s, because none was connected'
        $serverScript | Should -Match '-StartWithin'
    }

    It 'skip a holiday' {
        Set-Content Send-Invoices.ps1 "'sent'"
        Set-Content holidays.txt '2001-12-25'
        $null = Invoke-Expression $holidays
        Start-WiberJob invoices | Receive-WiberJob -Wait -Timeout 60 | Should -Be sent

        Add-Content holidays.txt (-1, 0, 1).ForEach({ (Get-Date).AddDays($_).ToString('yyyy-MM-dd') })
        Start-WiberJob invoices | Receive-WiberJob -Wait -Timeout 60 | Should -Be 'skipped a holiday'
    }

    It 'run a script in another PowerShell, and fail its job on an error' {
        Set-Content Update-Account.ps1 'param([string] $Name)', '$ErrorActionPreference = "Stop"', '(Get-Item $Name).Name'
        Set-Content 'ana maria' ''
        $program = (Get-Process -Id $PID).Path
        $standIn = "& '$program'" + ((Split-Path $program -LeafBase) -eq 'dotnet' ? " '$(Join-Path $PSHOME 'pwsh.dll')'" : '')
        $null = Invoke-Expression $legacy.Replace('powershell.exe', $standIn)
        $null = Set-WiberQueue accounts -Attempts 1

        Start-WiberJob accounts @{ Name = 'ana maria' } | Receive-WiberJob -Wait -Timeout 120 | Should -Be 'ana maria'
        (Start-WiberJob accounts @{ Name = 'ben' } | Wait-WiberJob -Timeout 120).State | Should -Be Dead
    }
}

Describe "The dashboard's service" -Tag NotOnWine {
    It 'has a command that serves in the admin directory, while the cluster is still down' {
        if (-not (Test-NetworkNamespace)) {
            Set-ItResult -Skipped -Because 'the default ports need a network namespace'
        }

        $start = (Select-String '^ExecStart=/usr/bin/wiber (.*)' "$root/docs/guides/gateway.md").Matches[0].Groups[1].Value
        $wiber = "'$((Get-CliCommand) -join "' '")'"
        Set-Content "$TestDrive/dashboard.sh" @"
            cd '$(New-Item "$TestDrive/admin" -ItemType Directory)'
            $wiber setup 127.0.0.1 2>&1
            $wiber cert gateway --host localhost 2>&1
            $wiber $start 2>&1 &
            trap "kill `$!; wait" EXIT
            curl -sf --retry 60 --retry-delay 1 --retry-connrefused --noproxy '*' --cacert tls/ca.pem \
                --user "ana:`$(cat login.token)" https://localhost:8080/
"@
        $output = Invoke-PowerShell -NewNetwork "sh -e '$TestDrive/dashboard.sh'"
        $LASTEXITCODE | Should -Be 0 -Because "$output"
        "$output" | Should -Match '<title>'
    }
}
