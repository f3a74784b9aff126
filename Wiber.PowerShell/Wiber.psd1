@{
    RootModule           = 'Wiber.PowerShell.dll'
    # The build replaces it with the version from eng/Version.props.
    ModuleVersion        = '0.0.0'
    GUID                 = '9284ac81-fc77-47e7-86b1-a2c0156d4c3d'
    Author               = 'The Wiber maintainers'
    CompanyName          = 'Wiber'
    Copyright            = '(c) Wiber contributors. MIT licence.'
    Description          = 'Run, manage and monitor a replicated Wiber message cluster from PowerShell. Publish and consume messages, manage topics and consumer groups, and inject faults.'
    CompatiblePSEditions = @('Core')
    PowerShellVersion    = '7.4'
    FormatsToProcess     = @('Wiber.Format.ps1xml')
    TypesToProcess       = @('Wiber.Types.ps1xml')
    CmdletsToExport      = @(
        'Add-WiberNode'
        'Backup-WiberCluster'
        'Connect-WiberCluster'
        'Connect-WiberNode'
        'Disconnect-WiberCluster'
        'Disconnect-WiberNode'
        'Export-WiberDiagnostic'
        'Get-WiberCluster'
        'Get-WiberConsumerGroup'
        'Get-WiberDeadLetter'
        'Get-WiberHandler'
        'Get-WiberLog'
        'Get-WiberMessage'
        'Get-WiberNode'
        'Get-WiberTime'
        'Get-WiberTimeStatistic'
        'Get-WiberTopic'
        'Invoke-WiberRequest'
        'Measure-WiberCluster'
        'Move-WiberLeader'
        'New-WiberConfiguration'
        'New-WiberTopic'
        'Optimize-WiberCluster'
        'Receive-WiberMessage'
        'Register-WiberHandler'
        'Remove-WiberConsumerGroup'
        'Remove-WiberMessage'
        'Remove-WiberNode'
        'Remove-WiberTopic'
        'Reset-WiberConsumerGroup'
        'Restart-WiberCluster'
        'Restart-WiberNode'
        'Restore-WiberCluster'
        'Restore-WiberDeadLetter'
        'Resume-WiberConsumerGroup'
        'Resume-WiberNode'
        'Send-WiberMessage'
        'Send-WiberReply'
        'Set-WiberTopic'
        'Show-WiberDashboard'
        'Show-WiberMonitor'
        'Start-WiberCluster'
        'Start-WiberNode'
        'Stop-WiberCluster'
        'Stop-WiberNode'
        'Suspend-WiberConsumerGroup'
        'Suspend-WiberNode'
        'Sync-WiberMirror'
        'Sync-WiberTime'
        'Test-WiberBackup'
        'Test-WiberCluster'
        'Test-WiberMirror'
        'Unregister-WiberHandler'
        'Update-WiberConfiguration'
        'Wait-WiberCluster'
    )
    FunctionsToExport    = @()
    VariablesToExport    = @()
    # The prefix of the verb, as Get-Verb has it, and the first letters of the noun.
    AliasesToExport      = @(
        'gwc'
        'gwm'
        'gwn'
        'gwt'
        'rcwm'
        'sawc'
        'sawn'
        'sdwm'
        'spwc'
        'spwn'
        'twc'
        'wwc'
    )
    PrivateData          = @{
        PSData = @{
            Tags         = @('Messaging', 'Queue', 'PubSub', 'Raft', 'Cluster', 'FaultTolerance', 'PSEdition_Core', 'Linux', 'MacOS', 'Windows')
            ReleaseNotes = 'https://github.com/wiber/wiber/blob/main/CHANGELOG.md'
        }
    }
}
