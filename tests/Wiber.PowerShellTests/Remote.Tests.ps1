# A session that knows only an address and an admin token manages the node.

BeforeAll {
    Import-Module (Join-Path $PSScriptRoot 'Scenario.psm1') -Force
    Import-Module (Get-ModulePath) -Global
    $global:ProgressPreference = 'SilentlyContinue'
    [string] $file = Join-Path (New-Item (Join-Path $TestDrive 'host') -ItemType Directory) 'cluster.toml'
    New-ConfigFile $file
    Add-Content $file "[security]`ntokens = `"api-tokens`"`n"
    $env:WIBER_TOKEN = (Get-InternalType Platform.Security.TokenFile)::Add((Join-Path $TestDrive 'host' 'api-tokens'), 'me', 'Admin')
    Start-WiberCluster -Config $file -Timeout 60
    [string] $address = (Get-WiberNode -Config $file).Uri
    Connect-WiberCluster -Uri $address
}

AfterAll {
    Stop-WiberCluster -Config $file -Force
    $env:WIBER_TOKEN = $null
    Remove-Module Wiber
}

# Creating its token needs PBKDF2, which Wine lacks.
Describe 'By address' -Tag NotOnWine {
    It 'a node reloads its file, and a rolling restart applies the rest' {
        Add-Content $file "[limits]`ntopics_max = 77`n"
        (Update-WiberConfiguration).NeedsRestart | Should -Not -BeNullOrEmpty
        (Restart-WiberCluster -PassThru).Id | Should -Be 'only'
        (Update-WiberConfiguration).NeedsRestart | Should -BeNullOrEmpty
    }

    It 'the log and the diagnostic archive come from the node' {
        (Get-WiberLog only -Tail 1000).Text | Should -Contain '[only] restarting: API request'
        [string] $archive = Export-WiberDiagnostic (Join-Path $TestDrive 'case.zip')
        Expand-Archive $archive (Join-Path $TestDrive 'case')
        Get-Content (Join-Path $TestDrive 'case' 'nodes' 'only' 'console.log') -Raw | Should -Match 'restarting: API request'
    }

    It 'a connection waits for a slow node' {
        Suspend-WiberNode only -Config $file
        $later = [powershell]::Create().AddScript("Import-Module '$(Get-ModulePath)'; Start-Sleep 4; Resume-WiberNode only -Config '$file'")
        $resuming = $later.BeginInvoke()
        try { Connect-WiberCluster -Uri $address -RequestTimeout 60 -ErrorAction Stop }
        finally { $later.EndInvoke($resuming); $later.Dispose() }
    }

    It 'a measurement can use batches and its own topic' {
        (Measure-WiberCluster -Count 40 -Batch 10 -Topic measured).MessageCount | Should -Be 40
        @(Get-WiberMessage measured -Last 100).Count | Should -Be 40
    }

    It 'the dashboard restarts the node, and ends with its pipeline' {
        [int] $dashboardPort = (Get-InternalType Admin.Processes.FreePorts)::Pick(1)[0]
        $dashboard = Start-Pipeline $address "Show-WiberDashboard -Port $dashboardPort"
        try {
            Wait-Until { $dashboard.Output.Count } 'the dashboard' 60
            [hashtable] $request = @{ NoProxy = $true; Headers = @{ Authorization = "Bearer $env:WIBER_TOKEN"; 'Wiber-Request' = 1 } }
            [string] $url = $dashboard.Output[0]
            (Invoke-RestMethod "$url/cluster/node/only/restart" -Method Post @request).action | Should -Be 'restarted'
            (Invoke-WebRequest "$url/cluster/node/only/kill" -Method Post -SkipHttpErrorCheck @request).StatusCode | Should -Be 409
            (Invoke-WebRequest "$url/cluster/nodes" -NoProxy -SkipHttpErrorCheck).StatusCode | Should -Be 401
        }
        finally {
            $null = Stop-Pipeline $dashboard
        }

        Wait-Until { -not (Get-InternalType Platform.Processes.PortState)::IsTaken('127.0.0.1', $dashboardPort) } 'the dashboard to end'
    }

    It 'the node cannot be killed, but it can be stopped' {
        { Stop-WiberNode only -Force -ErrorAction Stop } | Should -Throw -ErrorId 'NoConfig,*'
        Stop-WiberCluster
        Wait-Until { (Get-WiberNode only -Config $file).State -eq 'Down' } 'the process to exit'
    }

    It 'the stopped node can be backed up only from its folder' {
        [string] $backup = Join-Path $TestDrive 'offline.wiberbackup'
        { Backup-WiberCluster $backup -Node only -Offline -ErrorAction Stop } | Should -Throw -ErrorId 'NoConfig,*'
        Backup-WiberCluster $backup -Node only -Offline -Config $file | Test-WiberBackup | ForEach-Object Path | Should -Be $backup
    }

    It 'a truncated backup is salvaged, and only its checksums can be verified where no node program is installed' {
        [string] $backup = Join-Path $TestDrive 'offline.wiberbackup'
        [byte[]] $bytes = [IO.File]::ReadAllBytes($backup)
        [IO.File]::WriteAllBytes($backup, [ArraySegment[byte]]::new($bytes, 0, $bytes.Length - 1).ToArray())
        { Test-WiberBackup $backup -ErrorAction Stop } | Should -Throw '*--salvage*'
        $salvaged = Backup-WiberCluster (Join-Path $TestDrive 'salvaged.wiberbackup') -Salvage -From $backup
        $salvaged.Lost.Count | Should -Be 0

        $program = $env:WIBER_NODE
        try {
            $env:WIBER_NODE = Join-Path $TestDrive 'missing'
            { $salvaged | Test-WiberBackup -ErrorAction Stop } | Should -Throw '*cannot verify*-ChecksumsOnly*'
            ($salvaged | Test-WiberBackup -ChecksumsOnly -WarningAction Stop).RestoreTested | Should -BeExactly $false
        }
        finally {
            $env:WIBER_NODE = $program
        }
    }
}
