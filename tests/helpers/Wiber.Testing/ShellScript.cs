namespace Wiber.Testing;

/// <summary>Creates the shell scripts that tests execute.</summary>
public static class ShellScript
{
    /// <summary>
    /// Writes an executable script through another process. A child process of a parallel test would inherit this process's file
    /// descriptor until its exec, and a file that is open for writing cannot be executed (ETXTBSY).
    /// </summary>
    public static void Write(string path, string body) =>
        SystemCommand.Run("sh", "-c", """printf '#!/bin/sh\n%s\n' "$1" > "$0" && chmod 700 "$0" """, path, body.ReplaceLineEndings("\n"));
}
