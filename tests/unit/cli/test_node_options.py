"""The commands of `node` name a cluster with the same options."""

import pytest
import typer

from logctl.cli.node.node import node_app

COMMANDS = typer.main.get_command(node_app).commands
BEFORE_A_CLUSTER = {"format"}
ONLY_MACHINES = {"exec", "ssh-check"}


@pytest.mark.parametrize("name", sorted(COMMANDS.keys() - BEFORE_A_CLUSTER))
def test_a_command_takes_an_address_and_a_context(name):
    options = {option for parameter in COMMANDS[name].params for option in parameter.opts}
    assert options >= {"-C", "--context"}
    assert (options >= {"-b", "--bootstrap-server"}) == (name not in ONLY_MACHINES)
