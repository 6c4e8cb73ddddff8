"""Writes the data of release 0.4.0 into the folder that is its argument. `make.py` runs it with that release.

The archive has all that `writer_v0_3.py` lists, and:

source/          also share and streams groups, group settings, a schema's guid in a header, and queries of new kinds
standby/         data folder of a second mirror's target: the account, a share group, and decisions about settings
eligible/        data folder of three nodes, with an eligible leader replica
logins/          data folder of `up --secure --service-logins --with registry,sql`; its secrets protect nothing else
streams.json     the epoch of the streams group's member
logins.json      the generated logins
"""

from __future__ import annotations

import json
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path
from unittest.mock import patch

from released import streams_member
from released.clients import values
from released.shell import Shell
from released.writer_v0_3 import (
    NEVER_MS,
    SETTINGS,
    anonymize,
    change,
    each,
    save,
    save_answers,
    source_and_target,
)
from support.clients.share_worker import RELEASE, share_worker
from support.waiting import settles, wait_until

import logctl
from logctl.security import authority

try:
    from logctl.admin.nodes.certificates import WantedCertificate, make
except ModuleNotFoundError:  # up to 0.5.0
    from logctl.admin.access.certificates import WantedCertificate, make

STANDBY_PORT, ELIGIBLE_PORT, LOGINS_PORT, LOGINS_REGISTRY_PORT, LOGINS_METRICS_PORT = 9607, 9611, 9614, 9616, 9619
REJECT = 3
CENTURY = timedelta(days=36500)
GROUP_SETTINGS = (
    "share.coordinator.state.topic.num.partitions=1",
    "group.share.assignment.interval.ms=0",
    "group.streams.assignment.interval.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    f"group.streams.max.session.timeout.ms={NEVER_MS}",
)
STATEMENTS = """
CREATE STREAM visits (visitor VARCHAR, page VARCHAR, seen BIGINT)
  WITH (KAFKA_TOPIC = 'visits', VALUE_FORMAT = 'JSON', TIMESTAMP = 'seen');
CREATE TABLE trails AS SELECT visitor, COLLECT_LIST(page) AS pages
  FROM visits WINDOW SESSION (1 MINUTE) GROUP BY visitor;
CREATE TABLE habits AS SELECT visitor, COUNT_DISTINCT(page) AS pages, TOPK(seen, 2) AS newest, HISTOGRAM(page) AS counts
  FROM visits GROUP BY visitor;
CREATE TABLE people (name VARCHAR PRIMARY KEY, city VARCHAR) WITH (KAFKA_TOPIC = 'people', VALUE_FORMAT = 'JSON');
CREATE TABLE cities (id VARCHAR PRIMARY KEY, mayor VARCHAR) WITH (KAFKA_TOPIC = 'cities', VALUE_FORMAT = 'JSON');
CREATE TABLE mayors AS SELECT name, mayor FROM people p JOIN cities c ON p.city = c.id;
"""
ONLY_IN_CHANGELOG = ("TRAILS", "MAYORS")
"""The queries whose state folders the archive lacks."""


def write(folder: Path) -> None:
    with source_and_target(folder, *GROUP_SETTINGS) as (source, journal):
        _share_groups(source)
        _streams_group(source, folder)
        _queries(source)
        source("topic", "create", "addresses")
        in_header = ("--subject", "address", "--schema-id-in", "header")
        source("record", "produce", "addresses", *in_header, given='{"city": "Oslo"}\n')
        journal |= _changes(source, folder)
        _standby(source, folder)
        commands = {f"settings-{group}": ("config", "list", "--group", group) for group in ("workers", "counter")}
        commands["reset"] = ("audit", "show", journal["group reset"])
        commands["streams-group"] = ("group", "describe", "counter")
        save_answers(source, folder / "answers" / "source", commands)
    for name in ONLY_IN_CHANGELOG:
        [state] = folder.glob(f"source/sql/*/*/query-CTAS_{name}_*")
        shutil.rmtree(state)
    _eligible(folder)
    _logins(folder)
    _remove_paths(folder)


@contextmanager
def running(folder: Path, name: str, port: int, *more: str) -> Iterator[Shell]:
    shell = Shell(folder / "home" / name, port)
    try:
        shell.up(folder / name, *each("-c", *SETTINGS, *GROUP_SETTINGS), *more)
        yield shell
    finally:
        shell("down", "--data", str(folder / name))


def _share_groups(shell: Shell) -> None:
    """Both groups accept the jobs 0, 2 and 5, reject job 4, release job 1 twice and job 3 once, and never get job 6.

    `retriers` has a dead-letter queue, and gives up after the third delivery."""
    shell("cluster", "feature-upgrade", "metadata.version=4.4", "share.version=2", "-y")  # `--tier` starts lower
    shell("topic", "create", "jobs")
    shell("topic", "create", "dlq.jobs", "--config", "errors.deadletterqueue.group.enable=true")
    shell("record", "produce", "jobs", given="".join(f"job {number}\n" for number in range(7)))
    dead_letters = ("errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true")
    for group, limit, more in (("workers", 7, ()), ("retriers", 3, dead_letters)):
        settings = ("share.auto.offset.reset=earliest", f"share.delivery.count.limit={limit}", *more)
        shell("config", "set", "--group", group, *settings, "-y")
        with share_worker(shell.address, group, "jobs") as worker:
            assert worker.acquire(6) == list(range(6))
            for offset in (5, 2, 0):
                worker.acknowledge(offset, offset)
            worker.acknowledge(4, 4, REJECT)
            worker.acknowledge(1, 1, RELEASE)
            assert worker.acquire(1) == [1]
            for offset in (3, 1):
                worker.acknowledge(offset, offset, RELEASE)
    settles(lambda: values(shell.address, "dlq.jobs"), ["job 4"], 60)


def _streams_group(shell: Shell, folder: Path) -> None:
    """Leaves a member that runs two tasks, has committed an offset, and whose session outlasts the tests."""
    shell("topic", "create", "words", "--partitions", "2")
    shell("record", "produce", "words", "--partition", "0", given="one\ntwo\n")
    shell("config", "set", "--group", "counter", f"streams.session.timeout.ms={NEVER_MS}", "-y")
    response = streams_member.join(shell.address)

    def has_tasks() -> bool:
        nonlocal response
        assert not response.error_code, response
        response = streams_member.heartbeat(shell.address, response.member_epoch, [])
        return bool(response.active_tasks)

    wait_until(has_tasks, "the tasks of the streams group")
    epoch = streams_member.heartbeat(shell.address, response.member_epoch, [0, 1]).member_epoch
    assert streams_member.commit(shell.address, epoch, 1) == 0
    save(folder / "streams.json", epoch)


def _queries(shell: Shell) -> None:
    """Runs three queries. Their inputs are deleted afterwards, so that no state can be rebuilt."""
    visits = (("home", 10_000), ("cart", 20_000), ("home", 110_000))
    inputs = {
        "visits": [("ann", {"visitor": "ann", "page": page, "seen": seen}) for page, seen in visits],
        "people": [("ann", {"city": "oslo"})],
        "cities": [("oslo", {"mayor": "ola"}), ("rome", {"mayor": "remo"})],
    }
    shell("topic", "create", *inputs)
    for topic, records in inputs.items():
        shell(
            "record", "produce", topic, "-K", "=", given="".join(f"{key}={json.dumps(row)}\n" for key, row in records)
        )
    shell("sql", STATEMENTS, "-y")
    for table, count in (("trails", 2), ("habits", 1), ("mayors", 1)):
        await_rows(shell, table, count)
    for topic, records in inputs.items():
        shell("topic", "trim", topic, "--before-offset", str(len(records)), "-y")


def await_rows(shell: Shell, table: str, count: int) -> None:
    """Waits until the table has its rows, and its query has read all input and written its changelog."""

    def progress() -> tuple[int, bool]:
        [query] = shell.json("query", "describe", table)["queries"]
        return query["lag"], query["is_state_saved"]

    settles(progress, (0, True), 120)
    settles(lambda: len(shell.json("sql", f"SELECT * FROM {table}")["rows"]), count, 120)


def _changes(shell: Shell, folder: Path) -> dict[str, str]:
    """Writes a plan file with consequences, and journal entries for the offsets and a setting of groups."""
    shell("topic", "create", "drafts")
    shell("record", "produce", "drafts", given="one\ntwo\nthree\n")
    reset = ("group", "reset", "editors", "--topic", "drafts", "--to-offset")
    shell(*reset, "2", "-y")
    journal = {
        "group reset": change(shell, *reset, "3"),
        "config set": change(shell, "config", "set", "--group", "patient", "share.delivery.count.limit=9"),
    }
    save(
        folder / "plans" / "topic-trim.json", shell.json("topic", "trim", "drafts", "--before-offset", "2", "--dry-run")
    )
    return journal


def _standby(source: Shell, folder: Path) -> None:
    """Mirrors `jobs` and `notes`, and leaves `_schemas` behind. The copy of `notes` has a setting of its own, and the
    operator has refused the source's change to compaction."""
    source("topic", "create", "notes")
    source("record", "produce", "notes", "-K", "=", given="a=1\na=2\n")
    with running(folder, "standby", STANDBY_PORT) as shell:
        topics = each("--topic", "jobs", "notes", "_sch*")
        mirror = ("mirror", "run", "--from", "source", "--to", shell.address, *topics, "--group", "workers", "--once")
        shell("context", "add", "source", "-b", source.address)
        shell(*mirror)
        shell("config", "set", "--topic", "notes", "max.message.bytes=5000", "-y")
        source("config", "set", "--topic", "notes", "cleanup.policy=compact", "-y")
        shell(*mirror)
        shell("mirror", "resume", "notes", "--keep", "cleanup.policy", "-y")
        commands = {verb: ("mirror", verb, "--source-lost") for verb in ("account", "groups", "status")}
        save_answers(shell, folder / "answers" / "standby", commands)


def _eligible(folder: Path) -> None:
    """Node 2 stops first, so it has every committed record but is not in sync."""
    with running(folder, "eligible", ELIGIBLE_PORT, "--nodes", "3") as shell:
        shell("topic", "create", "ledger", "--replica-assignment", "3:2", "--config", "min.insync.replicas=2")
        shell("record", "produce", "ledger", given="one\ntwo\n")
        shell("node", "stop", "2", "--blocking", "--data", str(folder / "eligible"))
        settles(lambda: shell.json("topic", "describe", "ledger")["topics"][0]["partitions"][0]["elr"], [2], 60)
        shell("node", "stop", "3", "--blocking", "--data", str(folder / "eligible"))


def _logins(folder: Path) -> None:
    """The certificates are valid for a century. The user `logctl-sql` has the rights of one query."""
    node = WantedCertificate("node", ("localhost", "127.0.0.1", "::1"))
    with patch.multiple(authority, _AUTHORITY_DAYS=CENTURY.days, _CLOCKS_DIFFER=CENTURY / 10):
        make(folder / "logins" / "tls", [node], CENTURY.days, replace=False)
    services = ("--with", f"registry:{LOGINS_REGISTRY_PORT},sql", "--metrics-port", str(LOGINS_METRICS_PORT))
    with running(folder, "logins", LOGINS_PORT, "--secure", "--service-logins", *services) as shell:
        del shell.env["LOGCTL_BOOTSTRAP_SERVER"]  # the context of `up --secure` has the login
        shell("topic", "create", "clicks")
        shell("record", "produce", "clicks", given='{"page": "home"}\n')
        shell("sql", "CREATE STREAM clicks (page VARCHAR) WITH (KAFKA_TOPIC = 'clicks', VALUE_FORMAT = 'JSON')", "-y")
        shell("sql", "CREATE TABLE views AS SELECT page, COUNT(*) AS total FROM clicks GROUP BY page", "-y")
        await_rows(shell, "views", 1)
        save_answers(shell, folder / "answers" / "logins", {noun: (noun, "list") for noun in ("user", "acl", "schema")})
    save(folder / "logins.json", {path.stem: path.read_text() for path in folder.glob("logins/logins/*.login")})


def _remove_paths(folder: Path) -> None:
    """Fails if a file still names a folder of this machine."""
    for link in list(folder.glob("home/*/state/logctl/folders/*")):
        link.unlink()
    anonymize(folder)
    places = (folder, Path.home(), Path(sys.prefix), Path(logctl.__file__).parents[1])
    for path in filter(Path.is_file, folder.rglob("*")):
        content = path.read_bytes()
        assert not (named := [place for place in places if bytes(place) + b"/" in content]), f"{path} names {named}"


if __name__ == "__main__":
    write(Path(sys.argv[1]))
