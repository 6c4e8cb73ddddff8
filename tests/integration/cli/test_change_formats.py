"""Changes, playbooks and their dry runs print data in each format for programs."""

import csv
import json

import pytest
import yaml


@pytest.fixture
def printed(logctl):
    def run(form, line):
        done = logctl(*line.split(), "-o", form)
        assert done.code == 0, done.err
        return list(csv.DictReader(done.out.splitlines())) if form == "csv" else done.out

    return run


def test_a_dry_run_lists_the_resources_that_the_change_lists(printed, name):
    [row] = printed("csv", f"topic create {name} --partitions 2 --dry-run")
    assert (row["kind"], row["name"], row["before"], json.loads(row["after"])["partitions"]) == ("topic", name, "", 2)
    assert printed("name", f"topic create {name}") == f"{name}\n"
    assert printed("name", f"topic create {name} --if-not-exists --dry-run") == ""
    assert printed("name", f"topic delete {name} --dry-run") == f"{name}\n"
    assert printed("csv", f"topic delete {name} -y") == [{"kind": "topic", "name": name, "now": ""}]


def test_a_playbook_prints_its_planned_steps_or_its_run(printed, name, tmp_path):
    path, steps = tmp_path / "one.yaml", [{"change": "topic create", "with": {"topic": name}}, {"tell": "a sentence"}]
    path.write_text(yaml.safe_dump({"name": "one", "description": "A topic.", "steps": steps}))
    for form in ("json", "yaml", "csv", "name"):
        assert printed(form, f"playbook run {path} --dry-run") == printed(form, f"playbook plan {path}")
    [run_id] = printed("name", f"playbook run {path} -y").splitlines()
    assert json.loads(printed("json", f"playbook resume {run_id}"))["state"] == "done"
    [step] = json.loads(printed("json", f"playbook rollback {run_id} --dry-run"))["steps"]
    assert name in step["sentences"][0]
    [row] = printed("csv", f"playbook rollback {run_id} -y")
    assert (row["id"], row["state"]) == (run_id, "undone")
