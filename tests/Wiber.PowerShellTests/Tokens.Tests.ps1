# A cluster that wants tokens. Cmdlets take them as a SecureString, which is how vaults give secrets.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    Import-Module (Get-ModulePath) -Global
    $global:ProgressPreference = 'SilentlyContinue'
    $folder = (New-Item (Join-Path ([IO.Path]::GetTempPath()) "wiber-tokens-$PID") -ItemType Directory).FullName
    $file = Join-Path $folder 'cluster.toml'
    New-ConfigFile $file
    Add-Content $file "[security]`ntokens = `"api-tokens`"`n"
    $global:wiberSecret = ConvertTo-SecureString ((Get-InternalType Platform.Security.TokenFile)::Add((Join-Path $folder 'api-tokens'), 'me', 'Admin')) -AsPlainText -Force

    # As Microsoft.PowerShell.SecretManagement gives a secret that is text.
    function global:Get-Secret {
        param([string] $Name)
        $global:wiberSecret
    }

    function Connect-WithoutToken {
        $previous, $env:WIBER_TOKEN = $env:WIBER_TOKEN, (ConvertFrom-SecureString (Get-Secret wiber) -AsPlainText)
        try { Connect-WiberCluster -Config $file } finally { $env:WIBER_TOKEN = $previous }
    }

    Start-WiberCluster -Config $file -Token (Get-Secret wiber) -Timeout 60
    Connect-WithoutToken
}

AfterAll {
    $global:PSDefaultParameterValues.Remove('*-Wiber*:Token')
    Stop-WiberCluster -Config $file -Force
    Remove-Item function:global:Get-Secret
    Remove-Variable wiberSecret -Scope Global
    Remove-Item $folder -Recurse -Force
    Remove-Module Wiber
}

# Creating a token needs PBKDF2, which Wine lacks.
Describe 'A token from a vault' -Tag NotOnWine {
    It 'is taken by every cmdlet that asks a cluster' {
        $without = 'Disconnect-WiberCluster', 'Get-WiberHandler', 'Unregister-WiberHandler', 'Test-WiberBackup', 'New-WiberCluster', 'Install-WiberNode',
            'Get-WiberWorker', 'Uninstall-WiberWorker', 'Complete-WiberMessage', 'Suspend-WiberMessage', 'Deny-WiberMessage'
        foreach ($command in Get-Command -Module Wiber -CommandType Cmdlet | Where-Object Name -NotIn $without) {
            $command.Parameters.Token.ParameterType | Should -Be ([securestring]) -Because $command.Name
        }
    }

    It 'opens the cluster to one cmdlet' {
        { Send-WiberMessage orders tea } | Should -Throw -ErrorId 'Unauthorized,*'
        Send-WiberMessage orders tea -Token (Get-Secret wiber)
        (Receive-WiberMessage orders -Token (Get-Secret wiber)).Payload | Should -Be tea
    }

    It 'goes with a handler, also into the functions of a module' {
        Register-WiberHandler orders { Send-Bill "$_" } -Group billing -Token (Get-Secret wiber) -InitializationScript {
            New-Module { function Send-Bill([string] $Text) { Send-WiberMessage bills $Text } } | Import-Module
        } | Out-Null
        try {
            Wait-Until { (Receive-WiberMessage bills -Token (Get-Secret wiber) -ErrorAction Ignore).Payload -eq 'tea' } 'the bill'
        }
        finally {
            Unregister-WiberHandler orders
        }
    }

    It 'is kept by Connect-WiberCluster and Start-WiberCluster for that cluster only' {
        $uri = (Get-WiberNode -Token (Get-Secret wiber)).Uri
        try {
            foreach ($place in @{ Config = $file }, @{ Uri = $uri }) {
                Connect-WiberCluster @place -Token (Get-Secret wiber)
                Send-WiberMessage kept tea
                Get-WiberTopic kept | Get-WiberMessage -Last 1 | ForEach-Object Payload | Should -Be tea
            }

            $module = Get-ModulePath
            1 | ForEach-Object -Parallel { Import-Module $using:module; (Get-WiberTopic kept).Topic } | Should -Be kept
            { Get-WiberTopic -Config $file } | Should -Throw -ErrorId 'Unauthorized,*'
            Start-WiberCluster -Config $file -Token (Get-Secret wiber) -Timeout 60
            (Get-WiberTopic kept).Topic | Should -Be kept
        }
        finally {
            Connect-WithoutToken
        }

        { Send-WiberMessage kept tea } | Should -Throw -ErrorId 'Unauthorized,*'
    }

    It 'opens it to the whole session: <_>' -ForEach @(
        'Get-WiberCluster', 'Get-WiberNode', 'Get-WiberTime', 'Get-WiberTopic orders', 'Get-WiberMessage orders', 'Get-WiberLog -Tail 1'
        'Receive-WiberMessage orders -Group readers -AtMostOnce', 'Get-WiberConsumerGroup readers', 'New-WiberTopic fresh'
        '1..3 | sdwm orders -PassThru', 'Test-WiberCluster', 'Restart-WiberNode only -PassThru', 'Wait-WiberCluster -PassThru'
    ) {
        $global:PSDefaultParameterValues['*-Wiber*:Token'] = Get-Secret wiber
        Invoke-Expression "$_ -ErrorAction Stop" | Should -Not -BeNullOrEmpty
    }

    It 'creates, lists and revokes other tokens' {
        $global:PSDefaultParameterValues['*-Wiber*:Token'] = Get-Secret wiber
        $shop = New-WiberToken shop -Role Write -Topic 'shop.*' -ExpiresIn 1h -OutFile (Join-Path $folder 'shop.token')
        $shop.Source | Should -Be cluster
        Send-WiberMessage shop.orders tea -Token $shop.Token
        (Get-WiberToken 'sh*').Rules | Should -Contain 'allow:write:topic:shop.*'
        [Wiber.Client.Security.ApiRole].Assembly.GetType('Wiber.Client.Security.ApiToken')::ReadFile((Join-Path $folder 'shop.token')) |
            Should -Be (ConvertFrom-SecureString $shop.Token -AsPlainText)
        Get-WiberToken shop | Revoke-WiberToken
        (Get-WiberToken).Name | Should -Be me
        { Send-WiberMessage shop.orders tea -Token $shop.Token } | Should -Throw -ErrorId 'Unauthorized,*'
    }

    It 'copies every setting of a token through CSV, and never widens its rules' {
        $global:PSDefaultParameterValues['*-Wiber*:Token'] = Get-Secret wiber
        $settings = @{ Role = 'Write'; Topic = 'a', 'b.*'; Group = 'g*'; TransactionalId = 't'; ExpiresIn = '1d'; InFile = $true }
        Get-OwnParameter New-WiberToken | Where-Object Name -NotIn Name, AsPlainText, OutFile, Config, Token, RequestTimeout, Timeout |
            ForEach-Object Name | Should -BeIn @($settings.Keys)
        $created = New-WiberToken csv @settings
        try {
            $row = Get-WiberToken csv | ConvertTo-Csv | ConvertFrom-Csv
            $row.Name = 'csv2'
            $null = $row | New-WiberToken
            Get-WiberToken csv2 | ConvertTo-Csv -UseQuotes Never | Should -Be ($row | ConvertTo-Csv -UseQuotes Never)

            $row.Rules += ' deny:read:topic:b.secret'
            { $row | New-WiberToken csv3 -ErrorAction Stop } | Should -Throw '*cannot copy*'
            { $created | New-WiberToken csv3 -ErrorAction Stop } | Should -Throw '*cannot copy*'
        }
        finally {
            Get-WiberToken csv* | Revoke-WiberToken
        }
    }

    It 'limits a token, and releases what it owns' {
        $global:PSDefaultParameterValues['*-Wiber*:Token'] = Get-Secret wiber
        $till = New-WiberToken till -Role Write -Topic 'till.*'
        try {
            $till | Set-WiberQuota -Topics 1 -StoredBytes 10GB
            Send-WiberMessage till.a tea -Token $till.Token
            { Send-WiberMessage till.b tea -Token $till.Token -ErrorAction Stop } | Should -Throw -ErrorId 'QuotaExceeded,*'
            { Set-WiberQuota till -Topics '' } | Should -Throw

            Clear-WiberUsage till topics -WhatIf
            Get-WiberQuota nobody, till | Where-Object Resource -eq topics | ForEach-Object { "$($_.Used) $($_.Max) $($_.OwnedTopics)" } |
                Should -Be '1 1 till.a'
            (Get-WiberQuota till | Clear-WiberUsage -Resource topics -Confirm:$false -Verbose 4>&1).Message.Where({ $_ -like '*of token till*' }) |
                Should -BeLike '*"1 topic with*'
            Set-WiberQuota till -Remove topics
            (Get-WiberQuota till).Resource | Should -Not -Contain topics
        }
        finally { Revoke-WiberToken till }
    }

    It 'is replaced in the token file of a running handler' {
        $global:PSDefaultParameterValues.Remove('*-Wiber*:Token')
        $admin = @{ Token = Get-Secret wiber }
        $null = 'old', 'new' | ForEach-Object { New-WiberToken "rotated-$_" -Role Admin -OutFile (Join-Path $folder $_) @admin }
        $previous, $env:WIBER_TOKEN_FILE = $env:WIBER_TOKEN_FILE, (Join-Path $folder old)
        try {
            Connect-WiberCluster -Config $file
            New-PlainQueue rotated rotated @admin
            $first = Send-WiberMessage rotated 1 -PassThru @admin
            Register-WiberHandler rotated -Attempts 1 { Send-WiberMessage rotated.out $_.Payload }
            ($first | Wait-WiberJob rotated -Timeout 60 @admin).State | Should -Be Done
            Move-Item (Join-Path $folder new) $env:WIBER_TOKEN_FILE -Force
            Revoke-WiberToken rotated-old @admin
            (Send-WiberMessage rotated 2 -PassThru @admin | Wait-WiberJob rotated -Timeout 60 @admin).State | Should -Be Done
        }
        finally {
            Get-WiberHandler | Unregister-WiberHandler
            $env:WIBER_TOKEN_FILE = $previous
            Get-WiberToken rotated-* @admin | Revoke-WiberToken @admin
        }
    }

    It 'is rotated, except with -WhatIf' {
        $global:PSDefaultParameterValues['*-Wiber*:Token'] = Get-Secret wiber
        $path = Join-Path $folder turned
        $old = New-WiberToken turned -Role Write -OutFile $path
        Update-WiberToken turned -Grace 0 -OutFile $path -WhatIf
        $new = Get-WiberToken turned | Update-WiberToken -Grace 1h -OutFile $path
        Get-Content $path | Should -Be (ConvertFrom-SecureString $new.Token -AsPlainText)
        (Get-WiberToken turned).PreviousExpiresAt | Should -Not -BeNullOrEmpty
        $null = $old, $new | ForEach-Object { New-WiberSchedule turned '0 0 29 2 *' turned tick -Token $_.Token }
        "$(Revoke-WiberToken turned 6>&1)" | Should -Match 'paused its schedules: turned'
    }

    It 'completes names too' {
        $global:PSDefaultParameterValues['*-Wiber*:Token'] = Get-Secret wiber
        $null = New-WiberTopic completed
        Wait-Until { (TabExpansion2 'Get-WiberTopic co' 17).CompletionMatches.CompletionText -eq 'completed' } 'the completion'
    }
}
