"""`logctl apache SCRIPT` answers as Apache's own classes did: exit code and text, and by what later lines show, effect.

The answers are recorded (support/generators/record_scripts.py), so that no JVM runs here besides the clusters.
"""

from __future__ import annotations

import itertools
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.engine_matrix import APACHE, APACHE3, OURS, OURS3, MatrixCluster, ReferenceClients, only
from support.command_runner import CommandResult, run_command
from support.generators import dump_cases
from support.generators.script_cases import ScriptAnswer, ScriptCase, answer, recorded, sections, write_files
from support.waiting import wait_until

ANSWERS = dict(recorded())
OWN_NAMES = {"topics": r"\bts[-.]", "offsets": r"\bof-", "groups": r"\bgr-"}
"""The topics and groups that a section creates. Others are there or not, by the order of the tests."""
ENVIRONMENT = {"XDG_STATE_HOME": "state", "XDG_CONFIG_HOME": "config", "PATH": "/usr/bin:/bin"}


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    write_files(tmp_path)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def run(*words: str, stdin: str = "", env: dict[str, str] | None = None) -> CommandResult:
    return run_command("apache", *words, stdin=stdin.encode(), env=ENVIRONMENT | (env or {}))


@only(OURS, APACHE)
@pytest.mark.parametrize("section", ANSWERS)
def test_a_script_answers_as_apaches_classes_do(cluster: MatrixCluster, section: str) -> None:
    wrong = list(differences(cluster, section))
    assert not wrong, "\n".join(wrong)


def differences(cluster: MatrixCluster, section: str) -> Iterator[str]:
    cases, expected = sections()[section], ANSWERS[section]
    assert len(cases) == len(expected), "run support/generators/record_scripts.py: cases.txt has changed"
    for case, theirs in zip(cases, expected, strict=True):
        if case.apache_only and cluster.name != APACHE:
            continue
        if "--generate" in case.line:  # Apache Kafka lists a new partition before its log is in a directory
            assert run_command("record", "offsets", "pa-moved", "-b", cluster.bootstrap).code == 0
        done = run(*case.words(cluster.bootstrap), stdin=case.stdin)
        ours = answer(done.code, done.out, done.err)
        if not agree(case, ours, theirs, OWN_NAMES.get(section)):
            yield f"$ {case.line}\n  theirs {theirs}\n  ours   {ours}\n  {done.err[-300:]}"


def agree(case: ScriptCase, ours: ScriptAnswer, theirs: ScriptAnswer, own: str | None) -> bool:
    """Java's sets have an order of their own, so that of the lines does not count."""
    if case.others:
        assert own, "name what the section creates in OWN_NAMES"
        theirs = theirs._replace(out=[line for line in theirs.out if re.search(own, line)])
        ours = ours._replace(out=[line for line in ours.out if line in theirs.out])
    return ours._replace(out=sorted(ours.out)) == theirs._replace(out=sorted(theirs.out))


@pytest.mark.parametrize("line", dump_cases.LINES)
def test_files_are_dumped_as_apaches_class_does(line: str) -> None:
    done = run("kafka-dump-log.sh", *dump_cases.words_of(line))
    assert dump_cases.plain(done.code, done.out, done.err) == dump_cases.recorded()[line]


def test_what_cannot_be_dumped_is_named(folder: Path) -> None:
    (folder / "00000000000000000000.log").write_bytes(bytes(16) + b"\x01" + bytes(60))
    for name, sentence in {
        "00000000000000000000.log": "the batch at position 0 has record format 1; only format 2 can be read",
        "00000000000000000007.log": "No such file or directory",
        "orders.index": "must begin with its base offset",
        "newest.checkpoint": "named OFFSET-EPOCH.checkpoint",
    }.items():
        done = run("kafka-dump-log.sh", "--files", name)
        assert (done.code, sentence in done.err) == (1, True), done.err


@only(OURS3, APACHE3)
def test_a_topic_is_moved_with_a_throttle_that_goes_at_the_end(cluster: MatrixCluster, folder: Path) -> None:
    where = "--bootstrap-server", cluster.bootstrap
    assert run("kafka-topics.sh", *where, "--create", "--topic", "mv-jobs", "--replica-assignment", "1:2").code == 0
    plan = folder / "plan.json"
    plan.write_text('{"version": 1, "partitions": [{"topic": "mv-jobs", "partition": 0, "replicas": [3, 1]}]}')
    reassign = "kafka-reassign-partitions.sh", *where, "--reassignment-json-file", str(plan)
    begun = run(*reassign, "--execute", "--throttle", "50000000")
    assert (begun.code, begun.out.splitlines()[-1]) == (0, "Successfully started partition reassignment for mv-jobs-0")
    kept = json.loads(run_command("audit", "list", "-o", "json", env=ENVIRONMENT).out)["plans"][-1]
    assert (kept["command"], kept["state"]) == ("logctl reassign execute", "handed over")
    wait_until(lambda: "mv-jobs-0 is completed" in run(*reassign, "--verify").out, "the move")
    described = run("kafka-topics.sh", *where, "--describe", "--topic", "mv-jobs").out
    assert re.search(r"Replicas: 3,1\tIsr: (3,1|1,3)\t", described)
    assert "throttled" not in described + run("kafka-configs.sh", *where, "--describe", "--entity-type", "brokers").out


@only(APACHE)
def test_a_password_is_accepted_with_a_warning_and_not_written_down(cluster: MatrixCluster, folder: Path) -> None:
    user = "--entity-type", "users", "--entity-name", "scripted"
    configs = "kafka-configs.sh", "--bootstrap-server", cluster.bootstrap, *user, "--alter"
    done = run(*configs, "--add-config", "SCRAM-SHA-256=[password=plum-7]")
    assert (done.code, "on the command line" in done.err) == (0, True)
    written = [path.read_text() for path in (folder / "state").rglob("*") if path.is_file()]
    assert any("scripted" in text for text in written)
    assert not any("plum-7" in text for text in written)
    (folder / "password.properties").write_text("SCRAM-SHA-256=password=plum-8\n")
    from_file = run(*configs, "--add-config-file", str(folder / "password.properties"))
    assert (from_file.code, "on the command line" in from_file.err) == (0, False)
    assert run(*configs, "--delete-config", "SCRAM-SHA-256").code == 0


@only(APACHE3)
def test_partitions_that_the_cluster_refuses_are_reported_as_by_apache(
    cluster: MatrixCluster, reference: ReferenceClients, folder: Path
) -> None:
    where, numbers = ("--bootstrap-server", cluster.bootstrap), itertools.count()
    create = "kafka-topics", *where, "--create", "--topic"
    alter = "kafka-configs", *where, "--alter", "--broker", "3"
    assert run(*create, "mv-partly", "--replica-assignment", "1,1").code == 0
    entries = [{"topic": "mv-partly", "partition": number, "replicas": [to]} for number, to in enumerate((3, 2))]
    (folder / "plan.json").write_text(json.dumps({"version": 1, "partitions": entries}))
    execute = "--execute", "--additional", "--reassignment-json-file", str(folder / "plan.json")

    def is_cordoned() -> bool:
        return run(*create, f"mv-partly-{next(numbers)}", "--replica-assignment", "3").code != 0

    cluster.settle()  # the first call creates a topic on every broker, which the cordon would prevent
    assert run(*alter, "--add-config", "cordoned.log.dirs=*").code == 0
    try:
        wait_until(is_cordoned, "the cordon")
        done = run("kafka-reassign-partitions", *where, *execute)
        describe = "kafka-topics", *where, "--describe", "--topic", "mv-partly"
        wait_until(lambda: "Replicas: 2\tIsr" in run(*describe).out, "the other partition's move")
        expected = reference.script("kafka-reassign-partitions", *execute, code=1)
    finally:
        run(*alter, "--delete-config", "cordoned.log.dirs")
        wait_until(lambda: not is_cordoned(), "the end of the cordon")
        run("kafka-topics", *where, "--delete", "--topic", "mv-partly.*")
    assert done.code == 1
    assert done.out[done.out.index("Error reassigning") :] in expected
