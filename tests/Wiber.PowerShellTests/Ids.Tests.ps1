# An ID outlives its message, and a retry is then recognized by its bytes.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    $cluster = Start-ScenarioCluster -Nodes 1
}

AfterAll {
    Stop-ScenarioCluster $cluster
}

Describe 'The ID of a deleted message' {
    It 'accepts the same hashtable from any process, and rejects another' {
        Send-WiberMessage sorted before
        Send-WiberMessage sorted @{ f = 6; b = 2; e = 5; a = 1; d = 4; c = 3 } -Id a
        $message = Get-WiberMessage sorted | Select-Object -Last 1
        $message.GetText() | Should -BeExactly '{"a":1,"b":2,"c":3,"d":4,"e":5,"f":6}'
        $message | Remove-WiberMessage -Confirm:$false

        (Send-WiberMessage sorted @{ a = 1; b = 2; c = 3; d = 4; e = 5; f = 6 } -Id a -PassThru).Duplicate | Should -BeTrue
        { Send-WiberMessage sorted @{ a = 2 } -Id a -ErrorAction Stop } | Should -Throw -ErrorId 'IdConflict,*'
    }
}

Describe 'A copy whose ID the topic remembers' {
    It 'fails if its original was deleted, and is silent otherwise' {
        1..3 | Send-WiberMessage invoices -Id { "invoice-$_" }
        $export = Get-WiberMessage invoices | ConvertTo-Csv
        $export | ConvertFrom-Csv | Send-WiberMessage -ErrorAction Stop
        Remove-WiberMessage invoices 1 -Confirm:$false

        { $export | ConvertFrom-Csv | Send-WiberMessage -ErrorAction Stop } | Should -Throw -ErrorId 'IdConflict,*' '*"invoice-2"*'
        $export | ConvertFrom-Csv | Send-WiberMessage -KeepFirst -ErrorAction Stop
    }

    It 'fails if it is the last of its key, and its original was superseded' {
        $null = New-WiberTopic settings -Compact
        'live', 'maintenance' | Send-WiberMessage settings -Key mode -Id { $_ }
        $history = Get-WiberMessage settings

        $history | Send-WiberMessage settings -ErrorAction Stop
        { $history[0] | Send-WiberMessage settings -ErrorAction Stop } | Should -Throw -ErrorId 'IdConflict,*' '*"live"*'
    }
}
