"""Helpers of the files test_node_trust.py in integration/engine/cluster and interop/engine/cluster."""

from contextlib import closing

from support.command_runner import run_command
from support.fakes.live_server import Client


def logctl(*words, stdin=b""):
    done = run_command(*words, stdin=stdin)
    assert done.code == 0, done.out + done.err
    return done.out


def ask(port, request, version):
    with closing(Client(port)) as client:
        return client.ask(request, version)


def only_voter(port, controller_port, more=""):
    return {
        "listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller_port}{more}",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": f"1@127.0.0.1:{controller_port}",
    }
