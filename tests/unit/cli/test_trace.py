"""--trace, and the logger of the Python API."""

import logging
import re

import pytest
from support.fakes.scripted import SILENCE
from support.fakes.scripted_http import scripted_http
from support.fixtures.cli import run_in_process
from support.ports import free_port
from support.shared.cli_context import cluster, home, keep

from logctl import api
from logctl.admin.contexts.contexts import Context
from logctl.cli.apache.start import run_script
from logctl.cli.completion.complete import tree
from logctl.cli.shell.tracing import tracing
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.common.errors import DeadlineExceeded
from logctl.wire import errors
from logctl.wire.messages.metadata import MetadataRequest
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateResponse
from logctl.wire.messages.sasl_handshake import SaslHandshakeResponse

__all__ = ["cluster", "home"]

WITHOUT_TRACE = re.compile(
    r"state lint|"
    r"up|down|dash|completion|apache link|metrics setup|(engine|tls|service connect plugin) .*|context (?!test).*"
    r"|service (list|logs|start|restart|stop)|node (ssh-check|exec|logs|stop|format|status)|playbook (list|show|lint)"
)
"""The dashboard, and the commands for files, processes and SSH."""


def events(text):
    return re.findall(r"(?m)^trace: \S+Z \S+ (.+?)(?: v\d+)? [\d.]+ ms (?:error: )?(.*)$", text)


def traced(line):
    text = run_in_process(*line.split(), "--trace").err
    assert not re.search("trace: .*canary", text)
    return events(text)


def lacking_trace(command, words=()):
    if ("commands" not in command or "arguments" in command) and "--trace" not in command["options"]:
        yield " ".join(words)
    for word, below in command.get("commands", {}).items():
        yield from lacking_trace(below, (*words, word))


def test_every_command_that_asks_a_cluster_has_the_option():
    assert [name for name in lacking_trace(tree()) if not WITHOUT_TRACE.fullmatch(name)] == []


@pytest.mark.parametrize("line", ["topic list", "topic delete orders --dry-run", "context test", "record consume x"])
def test_each_kind_of_command_prints_its_requests_only_when_asked(cluster, line):
    keep(Context("here", cluster.bootstrap), current="here")
    assert traced(line)[:2] == [("connect", "ok"), ("ApiVersions", "ok")]
    assert not events(run_in_process("topic", "list").err)


def test_a_script_of_apache_is_traced(cluster, capsys):
    assert run_script(["kafka-topics.sh", "--bootstrap-server", cluster.bootstrap, "--list", "--trace"]) == 0
    assert ("Metadata", "ok") in events(capsys.readouterr().err)


def test_an_error_inside_a_response_is_named(cluster):
    assert ("Metadata", "UNKNOWN_TOPIC_OR_PARTITION") in traced(f"topic describe canary -b {cluster.bootstrap}")


def test_a_refused_connection_is_named():
    address = f"127.0.0.1:{free_port()}"
    assert ("connect", f"{address}: connection refused") in traced(f"topic list -b {address} --timeout 1s")


def test_an_unanswered_request_is_named_once(cluster, capsys):
    with tracing(), Client(parse_addresses(cluster.bootstrap), "test") as client:
        address = client.entrance(Deadline(30))
        cluster.answer("Metadata", lambda *_: SILENCE)
        with pytest.raises(DeadlineExceeded):
            client.ask(address, MetadataRequest(topics=[]), Deadline(0.1))
    assert events(capsys.readouterr().err)[2:] == [("Metadata", "timed out or cancelled")]


@pytest.mark.parametrize(
    ("code", "result"), [(0, "ok"), (errors.SASL_AUTHENTICATION_FAILED, "SASL_AUTHENTICATION_FAILED")]
)
def test_a_login_shows_no_secret(cluster, code, result):
    cluster.answer("SaslHandshake", lambda *_: SaslHandshakeResponse(mechanisms=["PLAIN"]))
    cluster.answer("SaslAuthenticate", lambda *_: SaslAuthenticateResponse(error_code=code, error_message="canary"))
    login = {"sasl.mechanism": "PLAIN", "sasl.username": "ann", "sasl.password": "canary"}
    keep(Context("here", cluster.bootstrap, {"security.protocol": "SASL_PLAINTEXT", **login}))
    assert ("login PLAIN", result) in traced("topic list -C here")


@pytest.mark.parametrize("verb", ["list", "describe"])
def test_http_requests_are_traced(verb):
    with scripted_http(lambda _: (403, {"message": "canary"})) as server:
        connection, request, *_ = traced(f"connector {verb} --connect {server.url}")
    assert (connection, request) == (("connect", "ok"), (f"GET {server.requests[0].path.split('?')[0]}", "HTTP 403"))


@pytest.mark.parametrize("line", ["dash", "metrics run --detach"])
def test_a_command_that_cannot_print_the_trace_refuses(line):
    done = run_in_process(*line.split(), "--trace")
    assert (done.code, "hint: " in done.err, "trace the" in done.err) == (2, True, True)


def test_the_logger_can_be_enabled_on_an_open_connection(cluster, caplog):
    with api.connect(bootstrap=cluster.bootstrap) as kafka:
        kafka.topic.list()
        assert not caplog.records
        with caplog.at_level(logging.DEBUG, "logctl.api.trace"):
            kafka.topic.list()
    assert ("Metadata", None) in [(record.operation, record.error) for record in caplog.records]
