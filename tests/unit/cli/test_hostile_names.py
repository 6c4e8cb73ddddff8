"""Unusual names in clusters, arguments and files: every command handles them, and every failure gets a message."""

from __future__ import annotations

import csv
import io
import re
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from operator import itemgetter
from pathlib import Path
from threading import Thread
from typing import Any

import pytest
import yaml
from support.command_runner import CommandResult, run_command
from support.fakes.scripted import SILENCE, ScriptedCluster
from support.fixtures.cli import environment
from support.ports import free_port
from support.shared.cli_hostile_names import FORMS, NAMES, hostile

from logctl.admin.listings.columns import Column
from logctl.cli.shell import output
from logctl.wire import errors
from logctl.wire.messages.list_groups import ListedGroup, ListGroupsResponse
from logctl.wire.messages.metadata import MetadataResponse, MetadataResponseTopic

__all__ = ["hostile"]

TRICKS = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]")


def logctl(bootstrap: str | None, *arguments: str, stdin: bytes = b"", code: int = 0) -> CommandResult:
    """The command in this process; only CSV in a file may hold what a terminal would act on."""
    done = run_command(*arguments, stdin=stdin, env=environment(bootstrap))
    assert done.code == code, f"logctl {arguments!r} ended with {done.code}:\n{done.out}{done.err}"
    assert "csv" in arguments or not TRICKS.search(done.out), done.out
    assert not TRICKS.search(done.err), done.err
    return done


READS: dict[tuple[str, ...], tuple[str, str]] = {
    ("topic", "list"): ("topics", "name"),
    ("partition", "list"): ("partitions", "topic"),
    ("group", "list"): ("groups", "name"),
    ("txn", "list"): ("transactions", "name"),
    ("user", "list"): ("users", "name"),
    ("acl", "list"): ("acls", "resource_name"),
    ("logdir", "describe"): ("replicas", "topic"),
}


@pytest.mark.slow
@pytest.mark.parametrize("words", READS, ids=" ".join)
def test_names_are_escaped_on_a_terminal_and_complete_in_data(hostile: ScriptedCluster, words: tuple[str, ...]) -> None:
    done = {form: logctl(hostile.bootstrap, *words, "-o", form) for form in FORMS}
    noun, field = READS[words]
    items = done["json"].json[noun]
    assert {item[field] for item in items} == set(NAMES)
    assert yaml.safe_load(done["yaml"].out)[noun] == items
    titles, *rows = csv.reader(io.StringIO(done["csv"].out))
    assert len(rows) == len(items)
    assert all(any(name in cell for row in rows for cell in row) for name in NAMES)
    assert {len(row) for row in rows} == {len(titles)}
    assert len(done["name"].out.splitlines()) == len(items)
    assert len(done["table"].out.splitlines()) == len(items) + 1


def test_csv_is_escaped_on_a_terminal(capsys, monkeypatch) -> None:
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    output.write_csv(output.as_csv([Column("NAME", itemgetter("name"))], [{"name": name} for name in NAMES], True))
    assert set(TRICKS.findall(capsys.readouterr().out)) == {"\t"}


@pytest.mark.parametrize("words", [("quota", "list"), ("quota", "describe"), ("acl", "export"), ("quota", "export")])
def test_documents_of_names_are_read_again(hostile: ScriptedCluster, words: tuple[str, ...]) -> None:
    done = logctl(hostile.bootstrap, *words, "-o", "json")
    again = yaml.safe_load(logctl(hostile.bootstrap, *words, "-o", "yaml").out)
    assert again == done.json
    assert all(name in str(again) or repr(name)[1:-1] in str(again) for name in NAMES)


# -- names that operators type -----------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize(
    "words", [("topic", "describe"), ("group", "describe"), ("record", "consume"), ("config", "list", "--topic")]
)
def test_a_typed_name_is_repeated_with_escapes(words: tuple[str, ...], name: str) -> None:
    with ScriptedCluster(1, topics={"orders": [1]}) as cluster:
        done = run_command(*words, name, "--timeout", "2s", env=environment(cluster.bootstrap))
    assert done.code in (0, 1, 2, 4, 7)
    assert not TRICKS.search(done.out + done.err)
    assert "Traceback" not in done.err
    assert "unexpected" not in done.err


@pytest.mark.parametrize("name", [*NAMES[:6], "x" * 250])
def test_topics_cannot_be_created_by_such_names(name: str) -> None:
    done = logctl("127.0.0.1:1", "topic", "create", name, "-y", code=2)
    assert "is not a valid topic name" in done.err


@pytest.mark.parametrize("name", NAMES)
def test_contexts_have_plain_names(name: str) -> None:
    refused = logctl(None, "context", "add", name, "-b", "127.0.0.1:9092", code=2)
    assert "a context's name" in refused.err or "name of a context" in refused.err
    assert "there is no context" in logctl(None, "topic", "list", "-C", name, code=2).err


def test_files_of_names_are_refused_by_place(tmp_path: Path) -> None:
    """The file's own name plays no tricks either."""
    file = tmp_path / "evil\x1b[2J.yaml"
    file.write_text('topics:\n  - name: "a\\e[2J"\n    colour: red\n')
    assert "evil\\x1b[2J.yaml" in logctl("127.0.0.1:1", "state", "plan", str(file), code=2).err
    assert "evil\\x1b[2J.yaml" in logctl("127.0.0.1:1", "acl", "import", str(file), code=2).err
    assert "evil\\x1b[2J.yaml" in logctl("127.0.0.1:1", "topic", "create", "--plan", str(file), code=2).err


# -- what a cluster refuses --------------------------------------------------------------------------------------------


def test_failures_are_listed_with_kafkas_error_names() -> None:
    def answer(request: Any, version: int) -> MetadataResponse:
        response: MetadataResponse = cluster._metadata(request, version)
        denied = MetadataResponseTopic(error_code=errors.TOPIC_AUTHORIZATION_FAILED, name="secret\x1b[2J")
        response.topics.append(denied)
        return response

    with ScriptedCluster(1, topics={"orders": [1]}) as cluster:
        cluster.answer("Metadata", answer)
        done = logctl(cluster.bootstrap, "topic", "list", "-o", "json", code=4)
        [error] = done.json["errors"]
        assert (error["name"], error["error"]) == ("secret\x1b[2J", "TOPIC_AUTHORIZATION_FAILED")
        assert [topic["name"] for topic in done.json["topics"]] == ["orders"]
        assert "topic secret\\x1b[2J: TOPIC_AUTHORIZATION_FAILED: " in done.err


def test_a_broker_that_disconnects_leaves_the_results_of_the_others() -> None:
    def listed(name: str) -> Callable[[Any, int], ListGroupsResponse]:
        return lambda request, version: ListGroupsResponse(groups=[ListedGroup(name, "consumer", "Empty", "classic")])

    with ScriptedCluster(1, 2, 3) as cluster:
        cluster.brokers[1].answer("ListGroups", listed("billing"))
        cluster.brokers[2].answer("ListGroups", lambda request, version: None)
        cluster.brokers[3].answer("ListGroups", lambda request, version: SILENCE)
        done = logctl(cluster.bootstrap, "group", "list", "-o", "json", "--timeout", "2s", code=4)
        assert [group["name"] for group in done.json["groups"]] == ["billing"]
        assert not done.json["complete"]
        port_2, port_3 = cluster.brokers[2].port, cluster.brokers[3].port
        assert f"127.0.0.1:{port_2}: the broker closed the connection" in done.err
        assert f"127.0.0.1:{port_3}: the broker did not answer in time" in done.err


@pytest.mark.parametrize(
    ("words", "api"),
    [("group list", "ListGroups"), ("txn list", "ListTransactions"), ("logdir list", "DescribeLogDirs")],
)
def test_a_cluster_that_disconnects_is_unreachable(words: str, api: str) -> None:
    def gone(request: Any, version: int) -> None:
        for broker in cluster.brokers.values():
            broker.close()

    with ScriptedCluster(1, 2) as cluster:
        cluster.answer(api, gone)
        done = logctl(cluster.bootstrap, *words.split(), "--timeout", "3s", code=7)
    assert done.out == ""
    assert re.search(r"127\.0\.0\.1:\d+: (the (broker|server) closed the connection|connection refused)", done.err)


# -- ports behind which there is no cluster ----------------------------------------------------------------------------

COMMANDS: dict[str, tuple[str, ...]] = {
    "a list": ("topic", "list"),
    "a scatter": ("group", "lag", "billing"),
    "a change": ("topic", "create", "orders", "-y"),
    "a reader": ("record", "consume", "orders"),
    "a writer": ("record", "produce", "orders"),
    "a document": ("state", "export"),
    "a check": ("cluster", "health"),
}
HELLOS = {
    "speaks TLS": b"\x15\x03\x03\x00\x02\x02\x46",
    "speaks HTTP": b"HTTP/1.1 400 Bad Request\r\n\r\n",
    "does not speak the Kafka protocol": b"\x1b[2J\x07",
    "accepted the connection but sent nothing": None,
}


@contextmanager
def port_with_greeting(hello: bytes | None) -> Iterator[int]:
    """Every client gets these bytes and nothing else; None: no bytes either."""

    def serve() -> None:
        while True:
            try:
                connection, _ = listener.accept()
            except OSError:
                return
            with connection:
                connection.recv(4096)
                connection.sendall(hello or b"")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        if hello is not None:
            Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)


@pytest.mark.slow
@pytest.mark.parametrize("sentence", HELLOS)
@pytest.mark.parametrize("kind", COMMANDS)
def test_every_kind_of_command_reports_another_protocol_on_the_port(kind: str, sentence: str) -> None:
    with port_with_greeting(HELLOS[sentence]) as port:
        done = logctl(f"127.0.0.1:{port}", *COMMANDS[kind], "--timeout", "300ms", stdin=b"x\n", code=7)
    assert f"127.0.0.1:{port}" in done.err
    assert sentence in done.err
    assert done.out == ""


@pytest.mark.parametrize("kind", COMMANDS)
def test_every_kind_of_command_reports_a_closed_port(kind: str) -> None:
    port = free_port()
    done = logctl(f"127.0.0.1:{port}", *COMMANDS[kind], stdin=b"x\n", code=7)
    assert f"127.0.0.1:{port}: connection refused" in done.err
