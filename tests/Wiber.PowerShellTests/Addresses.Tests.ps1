# A session that has only a node's address and the files that `wiber cert` and `wiber token` wrote.

Describe 'An address' -Tag NotOnWine {
    BeforeAll {
        Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
        Import-Module (Get-ModulePath) -Global
        $global:ProgressPreference = 'SilentlyContinue'
        Push-Location $TestDrive
        [string] $file = Join-Path $TestDrive 'cluster.toml'
        New-ConfigFile $file
        $null = New-WiberCertificate -EnableTls -Config $file
        Add-Content $file "[security]`ntokens = `"api-tokens`"`n"
        $null = New-WiberToken me -Role Admin -OutFile me.token -Config $file
        $env:WIBER_TOKEN_FILE = 'me.token'
        $env:WIBER_CA = 'tls/ca.pem'
        Start-WiberCluster -Config $file -Timeout 60
        [uri] $address = (Get-WiberNode -Config $file).Uri
    }

    AfterAll {
        Stop-WiberCluster -Config $file -Force
        $env:WIBER_TOKEN_FILE = $env:WIBER_CA = $null
        Pop-Location
        Remove-Module Wiber
    }

    It 'without a scheme uses TLS if there is a CA, and finds relative files in the current location' {
        [Environment]::CurrentDirectory | Should -Not -Be $PWD.Path
        Connect-WiberCluster -Uri $address.Authority -ErrorAction Stop
        'secret' | Send-WiberMessage secured -ErrorAction Stop
        (Get-WiberMessage secured).Payload | Should -Be 'secret'
    }
}
