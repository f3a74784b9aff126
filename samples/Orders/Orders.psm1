# An order service: Send-Order publishes orders, and a billing process writes an invoice for each of them.
# $env:ORDERS_FOLDER holds its files. $env:ORDERS_BUG switches on a bug: commit-first, not-idempotent or new-id.

function Send-Order {
    param([Parameter(Mandatory)] [int[]] $Number)

    foreach ($order in $Number) {
        $id = "$(New-Guid)"
        for ($attempt = 1; ; $attempt++) {
            try {
                Send-WiberMessage orders @{ Order = $order } -Id $id -Timeout 500ms -ErrorAction Stop
                break
            }
            catch {
                if ($attempt -eq 100) { throw }

                # The order may be stored already. Only the same ID lets the cluster recognize it.
                if ($env:ORDERS_BUG -eq 'new-id') { $id = "$(New-Guid)" }
            }
        }
    }
}

function Get-Invoice {
    Get-Item "$env:ORDERS_FOLDER/invoices.csv" -ErrorAction Ignore | Import-Csv
}

function Invoke-Billing {
    while ($true) {
        try {
            # With a fixed member name, a restarted process takes over at once, instead of after the session timeout.
            Receive-WiberMessage orders -Group billing -Member billing -Wait -ManualCommit -ErrorAction Stop | ForEach-Object {
                if ($env:ORDERS_BUG -eq 'commit-first') { $_.Commit() }

                if ($env:ORDERS_BUG -eq 'not-idempotent' -or $_.Id -notin (Get-Invoice).Id) {
                    [pscustomobject]@{ Id = $_.Id; Order = $_.Payload.Order } | Export-Csv "$env:ORDERS_FOLDER/invoices.csv" -Append
                }

                $_.Commit()
            }
        }
        catch {
            Add-Content "$env:ORDERS_FOLDER/billing.log" "joining again: $_"
            Start-Sleep -Milliseconds 50
        }
    }
}

# Kills the billing process, as a crash would.
function Stop-Billing {
    Get-Content "$env:ORDERS_FOLDER/billing.pid" -ErrorAction Ignore | ForEach-Object { Stop-Process -Id $_ -Force -ErrorAction Ignore }
}

function Restart-Billing {
    Stop-Billing
    $command = "Import-Module Wiber, '$($PSCommandPath -replace "'", "''")'; Invoke-Billing"
    $arguments = '-NoProfile', '-NonInteractive', '-EncodedCommand', [Convert]::ToBase64String([Text.Encoding]::Unicode.GetBytes($command))
    $process = Start-Process ([Environment]::ProcessPath) $arguments -Environment @{ WIBER_CONFIG = (Get-WiberCluster).Config } -NoNewWindow -PassThru
    Set-Content "$env:ORDERS_FOLDER/billing.pid" $process.Id
}
