BeforeAll {
    Import-Module Wiber, ($shop = "$PSScriptRoot/Orders.psm1")
    $env:ORDERS_FOLDER = $TestDrive
    Start-WiberCluster -Ephemeral
    New-WiberTopic orders
    Reset-WiberConsumerGroup billing -Topic orders -To Earliest -Confirm:$false
    Restart-Billing
}

AfterAll {
    Stop-Billing
    Stop-WiberCluster -Force
}

Describe 'The shop' {
    BeforeEach { Clear-WiberFault; Remove-Item TestDrive:/invoices.csv -ErrorAction Ignore }

    It 'invoices each order once: <Name>' -ForEach @(
        @{ Name = 'lost acknowledgement'; Fault = { Add-WiberFault LoseAck -Topic orders -At 7 } }
        @{ Name = 'redelivery'; Fault = { Add-WiberFault Redeliver -Group billing -At 7 } }
        @{ Name = 'crash'; Fault = { Add-WiberFault -Group billing -At 7 -Run { Import-Module $using:shop; Restart-Billing } } }
        1..($env:ORDERS_SEEDS ?? 1) | ForEach-Object { @{ Name = "seed $_"; Seed = $_; Fault = { Add-WiberFault Random -Seed $Seed } } }
    ) {
        & $Fault
        Send-Order (1..20)
        Assert-WiberDelivery orders -Group billing -By { $_.Payload.Order } -Result { (Get-Invoice).Order } -Once -InOrder
    }
}
