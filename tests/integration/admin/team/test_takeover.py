"""Each example of the laws of changes is resumed and undone from other homes, and its entries are then mutated."""

import json
import os
from contextlib import closing, suppress
from random import Random
from types import SimpleNamespace

import pytest
from support.allowances import allowed_again
from support.change_laws.cluster import reset, three_nodes
from support.change_laws.commands import EXAMPLES
from support.change_laws.operator import Operator
from support.change_laws.reader import StateReader
from support.command_runner import run_command
from support.forged_entries import mutated, turn
from support.team import team_table

from logctl.admin.changes.preview import preview
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal.admission import admitted
from logctl.admin.journal.history import read_history
from logctl.admin.journal.listing import plan_text, shown
from logctl.admin.journal.privacy import published
from logctl.admin.journal.team_topics import HISTORY, OPEN_WORK
from logctl.admin.runner import Confirmation, plan_change, plan_resume, plan_undo
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.output import as_table
from logctl.common.errors import LogctlError

MUTATIONS = int(os.environ.get("LOGCTL_MUTATIONS", "8"))
READERS = (
    "audit list", "audit list --topic orders", "reassign list", "reassign status", "reassign throttle show",
    "reassign throttle clear --dry-run", "compact restore --dry-run", "topic trim prices --to-latest --dry-run",
    "cluster health", "state export", "group reset billing --topic orders --to-earliest --dry-run",
)  # fmt: skip


def publish(bootstrap, entries):
    for place in (OPEN_WORK, HISTORY):
        with team_table(bootstrap, place) as (cluster, table):
            table.write(cluster, {f"{entry['id']}/{entry['serial']}": entry for entry in entries})


def run(operator, line):
    result = operator.run(line)
    assert result.code == 0, f"{line}: {result.err}"
    return result


def effects(plan):
    """Return what a preview says that the plan does, and at which risk."""
    changes = {(change["kind"], change["name"]): change["after"] for change in plan["changes"]}
    return changes, {step["risk"] for step in plan["steps"]} - {"safe"}


def without_leaders(state):
    return {
        fact: value
        for fact, value in state.items()
        if "leader" not in fact.field.split(".")[-1:] and "logctl" not in fact.name
    }


def preview_mutations(bootstrap, entries, random):
    """Preview mutations of a plan's entries, which may be refused but never crash. Returns the admitted entries."""
    kept = []
    with open_session(ClusterTarget(bootstrap), 30) as session:
        cluster_id = session.cluster.refresh(session.deadline).cluster_id
        for _ in range(MUTATIONS):
            read = [admitted(entry, cluster_id) for entry in mutated(turn(*entries), random)]
            kept += filter(None, read)
            journal = SimpleNamespace(entries=read.copy, is_running=lambda _: False, closed_ids=())
            for record in read_history(journal).records:
                plan_text(shown(record), as_table).encode()
                for take_over in (plan_resume, plan_undo):
                    with suppress(LogctlError):
                        (change := take_over(session.renewed(), record)).validate()
                        assert "\x1b" not in preview(change.plan, verbose=True).text(as_table)
    return kept


@pytest.fixture
def bootstrap(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with three_nodes("logctl", tmp_path) as addresses:
        yield addresses


def test_examples_are_taken_over_and_their_mutations_crash_no_reader(bootstrap, tmp_path, monkeypatch):
    ann, bob, eve = (Operator(tmp_path / name, bootstrap) for name in ("ann", "bob", "eve"))
    seen, forged = set(), []
    with closing(StateReader(bootstrap)) as reader:
        reset(reader, ann)
        run(ann, "audit share -y")
        # So that node 3 can drain:
        run(ann, "reassign move _logctl_journal _logctl_state --to 1,2 --throttle none --allow fewer-replicas -y")
        for line in EXAMPLES:
            before, plan = reader.read(), run(ann, f"{line} --dry-run -o json").json
            actions = tuple(dict.fromkeys(step["action"] for step in plan["steps"]))
            if actions in seen or "user.set" in actions or not actions:
                run(ann, f"{line} -y")
                continue
            seen.add(actions)
            implied = {tuple(step["about"][0].items()) for step in plan["steps"] if step["arguments"].get("implied")}
            changes = [*plan["changes"], *(dict(resource, before={}, after={}) for resource in implied)]
            entry = published(*turn({"event": "planned", "by": "ann@desk", "plan": plan | {"changes": changes}}))
            publish(bootstrap, [entry])
            forged += preview_mutations(bootstrap, [entry], Random(line))
            resume = f"audit resume {entry['id']} {allowed_again(line)}"
            assert effects(run(bob, f"{resume} --dry-run -o json").json) == effects(plan), line
            run(bob, f"{resume} -y")
            reader.read()
            written = map(json.loads, (tmp_path / "bob/state/logctl/journal.jsonl").read_text().splitlines())
            later = [published(other) for other in written if other["id"] == entry["id"]]
            forged += preview_mutations(bootstrap, [entry, *later], Random(line))
            if all(step["undo"] for step in plan["steps"]):
                run(eve, f"audit undo {entry['id']} -y")
                assert without_leaders(reader.read()) == without_leaders(before), line
                run(ann, f"{line} -y")
    publish(bootstrap, forged)
    monkeypatch.setenv("LOGCTL_DEBUG", "1")
    for line in READERS:
        result = run_command(*line.split(), "-b", bootstrap, env=os.environ)
        assert result.code != Exit.USAGE, result.err


def test_a_cancellation_is_taken_over_and_undone(bootstrap, tmp_path):
    ann, bob = (Operator(tmp_path / name, bootstrap) for name in ("ann", "bob"))
    run(ann, "audit share -y")
    run(ann, "topic create orders --replica-assignment 1")
    assert (
        ann.run("record produce orders", stdin=b"\n".join(os.urandom(5000).hex().encode() for _ in range(900))).code
        == 0
    )
    with open_session(ClusterTarget(bootstrap), 30) as session:
        move = find("reassign", "move").operation({"partitions": ["orders:0"], "to": "2", "throttle": "10KiB"})
        assert plan_change(session, move).start(Confirmation(yes=True)) == {}
    plan = run(ann, "reassign cancel --dry-run -o json").json
    entry = published(*turn({"event": "planned", "by": "ann@desk", "plan": plan}))
    publish(bootstrap, [entry])
    run(bob, f"audit resume {entry['id']} -y")
    assert run(ann, "reassign cancel --dry-run -o json").json["steps"] == []
    run(bob, f"audit undo {entry['id']} -y")
    assert run(ann, "reassign move orders:0 --to 2 --dry-run -o json").json["steps"] == []
    assert "another machine" in run(ann, f"reassign rollback {bob.plan_id} -y").err
