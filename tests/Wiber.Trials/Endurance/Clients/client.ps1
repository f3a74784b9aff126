# The PowerShell client of the endurance trial: a producer, a member of a group and a worker of a queue. See Load.cs.
param(
    [string] $Module,
    [string] $Folder,
    [long] $LostJob = -1
)

$ErrorActionPreference = 'Stop'
Import-Module $Module

$recorder = {
    function global:Write-Observation(
        [string] $Folder, [string] $Kind, [string] $Client, [object] $Position, [string] $Key, [string] $Payload
    ) {
        $now = [long] [Math]::Floor([Diagnostics.Stopwatch]::GetTimestamp() * 1000d / [Diagnostics.Stopwatch]::Frequency)
        $digest = [Convert]::ToHexString([Security.Cryptography.SHA256]::HashData([Text.Encoding]::UTF8.GetBytes($Payload)), 0, 4)
        $number = $Payload.Split(' ')[0]
        $line = "$now $Kind $Client $($Position.Topic) $number $($Position.Partition) $($Position.Offset) $Key=$digest"
        [IO.File]::AppendAllText("$Folder/records/$Client.$PID.records", "$line`n")
    }
}.ToString()
. ([scriptblock]::Create($recorder))

function Register-Worker([string] $Name, [hashtable] $Options) {
    $null = Register-WiberHandler @Options -ScriptBlock {
        if (-not ${function:Write-Observation}) { . ([scriptblock]::Create($using:recorder)) }
        if ($_.Payload -notlike "$using:LostJob *") {
            Write-Observation $using:Folder Done "shop-$using:Name" $_ $_.Key $_.Payload
        }
    }
}

# After a kill, the first message may be stored already. Its id makes it safe to send again.
$number = 0
Get-ChildItem "$Folder/records/scripts-producer.*" | ForEach-Object { $number += [IO.File]::ReadAllLines($_.FullName).Count }

Register-Worker orders @{ Topic = 'shop.orders'; Group = 'shop-orders' }
$hasQueue = $false
while ($true) {
    if (-not $hasQueue -and [IO.File]::Exists("$Folder/upgraded")) {
        Register-Worker jobs @{ Topic = 'shop-jobs' }
        $hasQueue = $true
    }

    $payload = "$number from PowerShell"
    try {
        $sent = Send-WiberMessage shop.scripts $payload -Id "script-$number" -Key k0 -PassThru
    }
    catch {
        Write-Warning "scripts-producer: $_"
        [Threading.Thread]::Sleep(200)
        continue
    }

    Write-Observation $Folder Acked scripts-producer $sent k0 $payload
    $number++
    if ([IO.File]::Exists("$Folder/stop")) { break }
    if ($number % 50 -eq 0) {
        Get-WiberHandler | Where-Object State -NE Running | ForEach-Object { throw "a handler ended by itself: $($_.LastError)" }
    }

    [Threading.Thread]::Sleep(200)
}

[IO.File]::WriteAllText("$Folder/scripts-producer.finished", '')
[Threading.Thread]::Sleep([Threading.Timeout]::Infinite)
