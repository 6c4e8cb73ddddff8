"""On Windows, the commands for local nodes and services refuse, and still have their help."""

import pytest

from logctl.cli.main import main
from logctl.cli.posix_commands import POSIX_COMMANDS


@pytest.mark.parametrize(
    "command", [*POSIX_COMMANDS, "service registry run", "dash --demo", "node start --config server.properties"]
)
def test_the_refusal_names_wsl_and_the_image(command, monkeypatch, capsys):
    monkeypatch.setattr("logctl.common.system.posix_only.IS_POSIX", False)
    assert main(command.split()) == 2
    assert "use WSL or logctl's container image" in " ".join(capsys.readouterr().err.split())
    assert main([*command.split(), "--help"]) == 0
