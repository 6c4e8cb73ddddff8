"""Copied records whose schema ids the target's registry cannot resolve."""

from __future__ import annotations

import itertools
import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorProcess, cluster_pair
from support.clusters.registry import RegistryClient, avro_record, running_registry
from support.command_runner import CommandResult, run_command
from support.fakes.scripted_http import scripted_http
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.services.mirror.admin.schema_ids import import_placeholder
from logctl.services.mirror.model.account_records import stored_account
from logctl.services.mirror.model.control import ControlWriter, read_control
from logctl.services.mirror.model.control_json import encode
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.schema_versions import PLACEHOLDER_SUBJECT
from logctl.wire.records import NewRecord

_numbers = itertools.count()


def logctl(*words: str, code: int = 0) -> CommandResult:
    done = run_command(*words)
    assert done.code == code, done.out + done.err
    return done


def encoded(schema_id: int) -> bytes:
    """A record with one int field."""
    return b"\0" + schema_id.to_bytes(4) + b"\2"


class SchemaCase(NamedTuple):
    """`name`: of the mirror and its topic."""

    pair: ClusterPair
    name: str
    old: RegistryClient
    new: RegistryClient

    def write(self, key: bytes | None, value: bytes | None) -> None:
        self.pair.source.produce(self.name, [NewRecord(key, value)])

    def run(self, *options: str, code: int = 0) -> CommandResult:
        words = ("--from", "old", "--to", "new", "--mirror", self.name, "--topic", self.name, "--schemas")
        return logctl(
            "mirror",
            "run",
            *words,
            "--exclude-subject=orders-*",
            "--exclude-subject=unused-*",
            *(options or ("--once",)),
            code=code,
        )

    def verify(self, code: int) -> tuple[str, str | None]:
        result = logctl("mirror", "verify", self.name, "--to", "new", "-o", "json", code=code).json
        return result["verdict"], result["topics"][0]["problem"]

    def preview(self, *options: str, code: int = 0) -> str:
        done = logctl("mirror", "failover", self.name, "--to", "new", "--dry-run", *options, code=code)
        return " ".join((done.out + done.err).split())


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        yield pair


@pytest.fixture
def case(pair: ClusterPair, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SchemaCase]:
    for kind in ("config", "state", "cache"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))
    name = f"t{next(_numbers)}"
    pair.source.create(name)
    with running_registry() as old, running_registry() as new:
        for context, side, registry in (("old", pair.source, old), ("new", pair.target, new)):
            logctl("context", "add", context, "-b", side.address, "-X", f"schema.registry.url={registry.url}")
        yield SchemaCase(pair, name, old, new)


def test_the_id_of_an_excluded_subject_is_named_with_a_remedy_that_works(case: SchemaCase, tmp_path: Path) -> None:
    case.old.register("unused-value", avro_record("u"))
    header = "__value_schema_id", encoded(case.old.register("orders-value", avro_record("a")))[:5]
    case.pair.source.produce(case.name, [NewRecord(None, encoded(1), (header,))])  # the data starts like id 1
    case.write((1 << 24).to_bytes(8), encoded(77))  # a number that starts like id 1, and an id of neither registry
    assert "the ids of excluded subjects stay behind" in case.run("--dry-run").out
    case.run()
    verdict, problem = case.verify(6)
    assert (verdict, "lacks schema id 2;" in str(problem)) == ("incomplete", True)
    assert "lacks schema id 2;" in case.preview()
    for command, context in zip(re.findall("`logctl (.*?)`", str(problem)), ("old", "new"), strict=True):
        words = shlex.split(command.replace("DIR", str(tmp_path / "export")))
        assert words[-2:] == ["-C", context]
        logctl(*words)
    assert case.verify(0) == ("equal", None)
    assert "cannot be decoded" not in case.preview()


def test_a_key_whose_id_is_another_schema_on_the_target_differs(case: SchemaCase) -> None:
    schema_id = case.old.register("orders-key", avro_record("a", "b", "c"))
    assert case.new.register("own-value", avro_record("x")) == schema_id
    case.write(encoded(schema_id) + b"\2\2", None)  # as long as a 64-bit integer
    case.run()
    verdict, problem = case.verify(1)
    assert (verdict, "another schema than the source's for schema id 1" in str(problem)) == ("differs", True)
    assert "another schema" in case.preview()
    unchecked = case.pair.target.logctl("mirror", "verify", case.name, "-o", "json").json  # knows no target registry
    assert unchecked["verdict"] == "partly-compared"


def test_a_failover_without_the_source_names_the_ids_that_the_target_lacks(case: SchemaCase) -> None:
    case.write((1 << 30).to_bytes(8), encoded(case.old.register(f"{case.name}-value", avro_record("a"))))
    case.run()
    text = case.preview("--source-lost")
    assert re.search(r"last compared the schema registries \S+ \w+ ago", text)
    assert ("the target's registry lacks" in text, "no reserved ids" in text) == (False, False)
    case.write(None, encoded(2))  # as if its schema had been registered after the last check
    case.run()
    case.new.call("DELETE", f"/subjects/{PLACEHOLDER_SUBJECT}?permanent=true")
    text = case.preview("--source-lost")
    assert ("may not be decodable" in text, "cannot be decoded" in text) == (True, False)
    assert ("lacks schema id 2;" in text, "no reserved ids" in text) == (True, True)


def test_a_registry_without_the_import_mode_is_refused_before_copying(case: SchemaCase) -> None:
    responses = {"PUT": (405, {"detail": "Method Not Allowed"}), "GET": (404, {"error_code": 40401})}
    with scripted_http(lambda request: responses[request.method]) as server:
        assert "--topic _schemas" in case.run("--once", "--target-registry", server.url, code=2).err
    assert not any(case.name in topic for topic in case.pair.target.topics())


def test_a_mirror_that_0_4_started_keeps_other_topics_subjects_off_the_target(case: SchemaCase) -> None:
    case.old.register(f"{case.name}-value", avro_record("a"))
    case.run()
    with open_session(ClusterTarget(case.pair.target.address), 60) as session:
        stored = read_control(session.cluster, case.name, session.deadline).definition._asdict()
        del stored["excluded_subjects"], stored["selects_subjects_by_topic"]
        ControlWriter(session.cluster, case.name).write([("definition", encode(stored))], session.deadline)
    case.old.register("salaries-value", avro_record("s", name="Salary"))
    case.old.register("shop.Event", avro_record("e", name="Event"))
    for _ in range(2):  # the first start stores the definition in today's form
        case.run()
        assert sorted(case.new.get("/subjects")) == ["shop.Event", f"{case.name}-value"]
    logctl("mirror", "run", "--from", "old", "--to", "new", "--mirror", case.name, "--topic", case.name, "--once")
    case.run()
    assert "salaries-value" in case.new.get("/subjects")


def copy_without_schemas(case: SchemaCase) -> None:
    case.write(None, encoded(case.old.register(f"{case.name}-value", avro_record("cents"))))
    logctl("mirror", "run", "--from", "old", "--to", "new", "--mirror", case.name, "--topic", case.name, "--once")


def test_without_schemas_an_id_of_another_schema_refuses_the_failover(case: SchemaCase) -> None:
    case.new.register("stock-value", avro_record("left"))
    copy_without_schemas(case)
    verdict, problem = case.verify(1)
    assert (verdict, "schema id 1" in str(problem)) == ("differs", True)
    assert "has not copied the schemas" in case.preview("--source-lost")
    failover = "mirror", "failover", case.name, "--to", "new", "-y", "--quiet-period", "100ms"
    [setting] = re.findall(r"-X\s+(\S+);", logctl(*failover, code=1).err)
    logctl(*failover, "-X", setting)


def test_without_schemas_an_id_that_the_target_lacks_refuses_the_failover(case: SchemaCase) -> None:
    copy_without_schemas(case)
    assert case.verify(6)[0] == "incomplete"
    refusal = case.preview(code=5)
    assert ("lacks schema id 1;" in refusal, "--allow schemas-left-behind" in refusal) == (True, True)


def test_the_remedy_after_a_loss_works_when_a_producer_has_registered_again(case: SchemaCase, tmp_path: Path) -> None:
    subject, folder = f"{case.name}-value", str(tmp_path / "export")
    for registry in (case.old, case.new):
        registry.call("PUT", "/config", {"compatibility": "NONE"})
    case.old.register(subject, avro_record("a"))
    with open_session(ClusterTarget(context="old"), 60) as session:
        import_placeholder(registry_of(session), "", 100)  # as an earlier failback leaves it
    case.run()
    lost_id = case.old.register(subject, avro_record("b"))
    own_id = case.new.register(subject, avro_record("b"))
    logctl("schema", "export", folder, "-C", "old")
    assert "version 2 is version 3" in logctl("schema", "import", folder, "-C", "new", "-y").err
    assert case.new.get(f"/schemas/ids/{lost_id}")["schema"] == case.new.get(f"/schemas/ids/{own_id}")["schema"]
    again = logctl("schema", "import", folder, "-C", "new", "-y")
    assert "already has everything" in again.out + again.err


def test_a_new_schema_is_copied_before_the_next_periodic_check(case: SchemaCase, tmp_path: Path) -> None:
    source, subject = case.pair.source, f"{case.name}-value"
    source.create_registry_topic("_schemas")
    case.old.register(subject, avro_record("a"))
    options = "--mirror", case.name, "--topic", case.name, "--schemas", "--topic-interval", "1h"
    with MirrorProcess(tmp_path, "old", "new", *options) as mirror:
        mirror.wait_for_log(" is ready")
        case.write(None, encoded(1))
        case.pair.wait_until_equal(case.name)
        wait_until(lambda: stored_account(case.pair.target.control(case.name)), "the first rounds", PATIENCE_S)
        case.old.register("shop.Event", avro_record("e", name="Event"))
        source.produce("_schemas", [NewRecord(b'{"keytype":"NOOP","magic":0}', None)])  # this registry has no topic
        wait_until(lambda: "shop.Event" in case.new.get("/subjects"), "the schema", 20)
