# A worker of the workers trial. It runs a handler until its standard input is closed.
param(
    [string] $Module,
    [string] $Folder,
    [string] $Worker,
    [string] $Topic,
    [string] $Mode,
    [string] $Name,
    [int] $Attempts,
    [string] $Pause,
    [int] $Parallel
)

$ErrorActionPreference = 'Stop'
Import-Module $Module

$options = $Mode -eq 'queue' ? @{ Topic = $Name } : @{ Topic = $Topic; Group = $Name }
$options += @{ Attempts = $Attempts; Pause = $Pause; Parallel = $Parallel; RequestTimeout = 60 }
$null = Register-WiberHandler @options -ScriptBlock {
    $began = [long] (([datetime]::UtcNow - [datetime]::UnixEpoch).Ticks / 10d)
    $job = $_.Payload | ConvertFrom-Json
    $record = "$using:Worker $($job.Number) $began"
    $marker = "$using:Folder/$($job.Number).postponed"
    if ($job.PostponeMs -and -not [IO.File]::Exists($marker)) {
        [IO.File]::WriteAllText($marker, $record)
        return $_.Postpone("$($job.PostponeMs)ms")
    }

    # .NET does not append atomically, so each runspace has its own file.
    $file = "$using:Folder/$using:Worker.$([runspace]::DefaultRunspace.Id).records"
    [IO.File]::AppendAllText($file, "$record`n")
    Start-Sleep -Milliseconds $job.Ms

    $outcome = 'ok'
    for ($i = 0; $i -lt $job.Failures -and $outcome -eq 'ok'; $i++) {
        $failure = "$using:Folder/$($job.Number).$i.failure"
        if (-not [IO.File]::Exists($failure)) {
            [IO.File]::WriteAllText($failure, '')
            $outcome = 'failed'
        }
    }

    $ended = [long] (([datetime]::UtcNow - [datetime]::UnixEpoch).Ticks / 10d)
    [IO.File]::AppendAllText($file, "$record $ended $outcome`n")
    if ($outcome -ne 'ok') { throw "job $($job.Number) failed" }
}

$null = [Console]::In.ReadToEnd()
$handler = Get-WiberHandler
Unregister-WiberHandler $Topic
if ($handler.State -ne 'Running') { throw "the handler ended by itself: $($handler.LastError)" }
