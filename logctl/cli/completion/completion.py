"""logctl completion: the lines that teach a shell to complete logctl's words and the cluster's names."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final

import typer

from logctl.cli.shell import output

_BASH: Final = r"""_logctl() {
    local line="${COMP_LINE:0:COMP_POINT}" candidate
    local -a words
    read -ra words <<< "$line"
    [[ $line == *[[:space:]] ]] && words+=("")
    # bash takes '=' and ':' for ends of words: what stands before the last of them is not to be repeated.
    local typed="${words[-1]}"
    local known="${typed%"${typed##*[=:]}"}"
    COMPREPLY=()
    while IFS= read -r candidate; do
        candidate="${candidate%%$'\t'*}"
        COMPREPLY+=("${candidate#"$known"}")
    done < <(logctl __complete "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _logctl logctl
"""
_ZSH: Final = r"""#compdef logctl
_logctl() {
    local -a candidates
    local line
    while IFS= read -r line; do
        candidates+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
    done < <(logctl __complete "${(@)words[2,CURRENT]}" 2>/dev/null)
    if (( ${#candidates} )); then
        _describe logctl candidates
    else
        _files
    fi
}
compdef _logctl logctl
"""
_FISH: Final = r"""function __logctl_complete
    set -l words (commandline -opc)
    set -e words[1]
    logctl __complete $words (commandline -ct) 2>/dev/null
end
complete -c logctl -a '(__logctl_complete)'
"""
_POWERSHELL: Final = r"""Register-ArgumentCompleter -Native -CommandName logctl, logctl.exe -ScriptBlock {
    param($typed, $command, $cursor)
    $words = @($command.CommandElements | Select-Object -Skip 1 | Where-Object { $_.Extent.StartOffset -lt $cursor } |
        ForEach-Object { if ($_.Value -is [string]) { $_.Value } else { $_.Extent.Text } })
    # In this mode, every version passes "" as an empty argument.
    $PSNativeCommandArgumentPassing = 'Legacy'
    if (-not $typed) { $words += '""' }
    logctl __complete @words 2>$null | ForEach-Object {
        $name, $about = $_ -split "`t", 2
        $word = $name
        if ($name -match '[^\w=:./-]') {
            $word = "'" + [Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($name) + "'"
        }
        [Management.Automation.CompletionResult]::new($word, $name, 'ParameterValue', "$about ")
    }
}
"""


class Shell(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    BASH = "bash"
    ZSH = "zsh"
    FISH = "fish"
    POWERSHELL = "powershell"


SCRIPTS: Final = {Shell.BASH: _BASH, Shell.ZSH: _ZSH, Shell.FISH: _FISH, Shell.POWERSHELL: _POWERSHELL}


def register(app: typer.Typer) -> None:
    """Add `logctl completion`."""
    app.command("completion")(completion_command)


def completion_command(
    shell: Annotated[
        Shell, typer.Argument(metavar="bash|zsh|fish|powershell", help="The shell to print the completion script for.")
    ],
) -> None:
    """Print a shell completion script for commands, options and the names of topics, groups, brokers and settings.

    \b
    Examples, three permanent installations and two for the current shell:
      logctl completion bash > ~/.local/share/bash-completion/completions/logctl
      logctl completion zsh > "${fpath[1]}/_logctl"
      logctl completion fish > ~/.config/fish/completions/logctl.fish
      source <(logctl completion bash)
      logctl completion powershell | Out-String | Invoke-Expression
    """
    output.write(SCRIPTS[shell])
