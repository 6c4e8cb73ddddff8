"""The CPU time of `state lint` and of planning, for 20 and for 200 owners.

    .venv/bin/python tests/bench/state_owners.py [--owners 20] [--runs 5]

Each owner has 12 topics, about 160 ACLs, a quota and a user. Half of the scopes begin with a wildcard, and all owners
admit one consumer with its group. The times leave out the start of Python, which would lower the ratio. A plan reads
the files and compares them with a snapshot in memory, so it includes neither requests nor the preview's consequences.
"""

import argparse
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

import yaml

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from support.fakes.state_site import planned  # noqa: E402
from unit.admin.changes.test_plans import topic  # noqa: E402
from unit.admin.state.test_state_plans import seen  # noqa: E402

from logctl.admin.journal.applied import applied_from  # noqa: E402
from logctl.admin.state.access_plans import declared_rules  # noqa: E402
from logctl.admin.state.files import load_state  # noqa: E402
from logctl.admin.state.lint import lint_state  # noqa: E402
from logctl.common.collector import collector_paused  # noqa: E402

GOAL_RATIO = 12


def state_file(number, owners):
    team = f"team{number:04}"
    pattern = f"prod.{team}.*" if number % 2 else f"*.{team}.*"
    topics = [f"prod.{team}.topic{index}" for index in range(12)]
    readers = [f"User:team{(number + step) % owners:04}" for step in range(1, 5)]
    of_acls = [{"resource_type": "topic", "resource_name": pattern}, {"resource_name": "ledger"}]
    return {
        "owner": team,
        "scope": {"topics": [pattern], "acls": of_acls, "quotas": [f"user={team}*"], "users": [f"{team}*"]},
        "topics": [{"name": name, "configs": {"retention.ms": "7d"}} for name in topics],
        "acls": [
            {"preset": "producer", "principal": f"User:{team}", "topic": [*topics]},
            {"preset": "consumer", "principal": "User:ledger", "topic": [*topics], "group": "ledger"},
            *({"preset": "consumer", "principal": [*readers], "topic": name} for name in topics),
        ],
        "quotas": [{"user": team, "limits": {"producer_byte_rate": 1024}}],
        "users": [{"name": team}],
    }


def tasks(folder, owners):
    """Write the files, and return the measured functions by name."""
    for number in range(owners):
        Path(folder, f"{number}.yaml").write_text(yaml.safe_dump(state_file(number, owners)))
    assert lint_state([folder], None, {}) == []
    declared = load_state([folder])
    logins = {owner.name: ["SCRAM-SHA-512"] for owner in declared.owners}
    topics = (topic(wanted.name)._replace(configs=wanted.configs) for wanted in declared.topics)
    limits = dict(item.wanted for item in declared.of("quotas"))
    full = seen(*topics, rules=declared_rules(declared), limits=limits, logins=logins)

    def plan(snapshot, entries):
        with collector_paused():
            return planned([folder], snapshot, entries, deletes=True)

    unchanged = plan(full, {})
    assert not unchanged.steps
    applied = {entry["name"]: applied_from(entry) for entry in unchanged.state_files.applied}
    return {
        "lint": lambda: lint_state([folder], None, {}),
        "first plan": lambda: plan(seen(logins=logins), {}),
        "plan without changes": lambda: plan(full, applied),
    }


def cpu_s(task):
    start_s = time.process_time()
    task()
    return time.process_time() - start_s


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--owners", type=int, default=20)
    parser.add_argument("--runs", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        few, many = tasks(first, options.owners), tasks(second, 10 * options.owners)
        for name in few:
            runs = [(cpu_s(few[name]), cpu_s(many[name])) for _ in range(options.runs)]
            few_s, many_s = map(median, zip(*runs, strict=True))
            verdict = "met" if many_s <= GOAL_RATIO * few_s else "MISSED"
            print(f"{name:22} {few_s:5.2f} s and {many_s:5.2f} s of CPU, {many_s / few_s:4.1f} times: {verdict}")


if __name__ == "__main__":
    main()
