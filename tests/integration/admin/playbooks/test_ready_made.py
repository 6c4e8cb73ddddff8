"""The playbooks that come with logctl: read, described, and run on a cluster."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

import jsonschema
import pytest
import yaml
from confluent_kafka import Producer
from support.clusters.node import running_node
from support.fixtures.playbooks import PlaybookShell
from support.team import Operator

from logctl.admin.playbooks.catalogue import every_playbook, open_playbook
from logctl.admin.playbooks.places import ready_made_folder
from logctl.admin.playbooks.reader import COMMON_FIELDS, read_file
from tools.playbook_schema import playbook_schema

FILES = sorted(ready_made_folder().glob("*.yaml"))


@pytest.fixture(scope="module")
def schema_validator():
    schema = playbook_schema()
    validator = jsonschema.validators.validator_for(schema)
    validator.check_schema(schema)
    return validator(schema)


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_it_has_no_fault_and_is_as_the_schema_says(path, schema_validator) -> None:
    playbook = read_file(path)
    assert playbook.name == path.stem
    assert len(playbook.summary) < 120
    schema_validator.validate(yaml.safe_load(playbook.text))


def test_the_list_agrees_with_the_validated_playbooks() -> None:
    listed, failures = every_playbook()
    assert ([row["name"] for row in listed], failures) == (sorted(path.stem for path in FILES), {})
    for row in listed:
        playbook = open_playbook(row["name"])
        assert row["description"] == playbook.summary
        assert row["needs"] == [parameter.name for parameter in playbook.parameters if parameter.required]
        assert row["takes"] == [parameter.name for parameter in playbook.parameters if not parameter.required]


def test_the_health_report_names_checks_and_small_topics(shell: PlaybookShell, tmp_path: Path) -> None:
    with running_node(tmp_path / "node") as node:
        shell("config", "set", "--broker", "1", "leader.replication.throttled.rate=10000000", "-y", "-b", node.address)
        shell("topic", "create", "small", "--partitions", "1", "-b", node.address)
        (tmp_path / "records").write_text("a\n")
        shell("record", "produce", "small", str(tmp_path / "records"), "-b", node.address)
        report = shell("playbook", "run", "weekly-health-report", "-b", node.address).out
    assert "(health check forgotten-throttles)\n" in report
    sections = dict(part.split("\n", 1) for part in report.split("\n## ")[1:])
    assert sections["Faults"].count("no reassignment is running") == 1
    assert "(review check forgotten-throttles)" in sections["Risks"]
    assert "topic small created: 1 partition" in sections["Changes"]
    assert "- Volume of broker 1 " in sections["Disks"]
    assert "| small | " in sections["Largest and busiest topics"]
    assert "leads 1 partition, holds 1 replica," in report


def test_the_health_report_names_a_group_that_has_lost_records(shell: PlaybookShell, tmp_path: Path) -> None:
    with running_node(tmp_path / "node") as node:
        operator = Operator(node.address, tmp_path / "home")
        operator("topic", "create", "orders", "--partitions", "1")
        operator("record", "produce", "orders", stdin=b"a\nb\n")
        operator("group", "reset", "late", "--topic", "orders", "--to-earliest", "-y")
        operator("topic", "trim", "orders", "--to-latest", "-y")
        operator("record", "produce", "orders", stdin=b"c\n")
        report = operator("playbook", "run", "weekly-health-report").out
    assert ": group late: " in report
    assert "No finding" not in report


def test_a_full_disk_loses_the_old_records_of_one_topic(shell: PlaybookShell) -> None:
    settings = {"log.retention.check.interval.ms": "100"}
    with TemporaryDirectory(dir="/dev/shm") as folder, running_node(Path(folder), settings) as node:
        small = PlaybookShell(shell.commands, node.address, shell.home)
        configs = ("segment.bytes=1048576", "file.delete.delay.ms=0", "retention.ms=-1")
        small("topic", "create", "orders", *(word for one in configs for word in ("--config", one)))
        empty = disk_used(small)
        producer = Producer({"bootstrap.servers": node.address})
        for _ in range(40):
            producer.produce("orders", bytes(500_000), timestamp=1_577_836_800_000)
        assert producer.flush(30) == 0
        given = ("-p", "topic=orders", "-p", f"full={(empty + disk_used(small)) / 2:.17f}")
        assert "the disk of broker 1 is " in small("playbook", "run", "disk-nearly-full", *given, "-y").out
        planned = small.json("playbook", "plan", "disk-nearly-full", *given)
        assert {step["state"] for step in planned["steps"]} == {"check", "report", "skipped", "nothing to do"}


def disk_used(shell: PlaybookShell) -> float:
    printed = shell("playbook", "run", shell.write("  - tell: ${brokers[0].disk_used}\n")).out
    return float(printed)


def test_the_manual_names_every_field_of_a_step() -> None:
    manual = (Path(__file__).parents[4] / "docs/reference/playbooks.md").read_text(encoding="utf-8")
    assert [field for field in COMMON_FIELDS if f"`{field}`" not in manual] == []


def test_a_rollback_refuses_another_cluster_before_it_plans_an_undo_step(shell: PlaybookShell, name, tmp_path) -> None:
    undo = f"{{change: topic delete, with: {{topics: {name}}}}}"
    path = shell.write(f"  - {{change: topic create, with: {{topic: {name}}}, undo: [{undo}]}}\n")
    shell("playbook", "run", path, "-y")
    with running_node(tmp_path / "other") as node:
        other = PlaybookShell(shell.commands, node.address, shell.home)
        other("topic", "create", name)
        assert "was made for cluster" in other("playbook", "rollback", shell.last["name"], "-y", code=2).err


def test_the_undo_of_a_change_that_had_nothing_to_do_does_not_run(shell: PlaybookShell, name) -> None:
    undo = f"{{change: topic delete, with: {{topics: {name}}}}}"
    path = shell.write(f"  - {{change: topic create, with: {{topic: {name}, if_not_exists: true}}, undo: [{undo}]}}\n")
    shell("playbook", "run", path, "-y")
    first = shell.last["name"]
    shell("playbook", "run", path, "-y")
    assert "left no change to undo" in shell("playbook", "rollback", "last", "-y").err
    assert shell.topic(name)
    shell("playbook", "rollback", first, "-y")
    assert not shell.topic(name)


def test_topics_are_compacted(shell: PlaybookShell, name: str) -> None:
    shell("topic", "create", name, "--config", "cleanup.policy=compact")
    printed = shell("playbook", "run", "compact-now", "-p", f"compacted={name}", "-y").out
    assert printed.startswith(f"{name} has ")
    refused = shell("playbook", "plan", "compact-now", "-p", "compacted=none-of-these", code=1)
    assert "none-of-these" in refused.out
