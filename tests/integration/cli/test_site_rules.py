"""A site's rules, on each path that leads to a change."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest
from support.fixtures.cli import run_in_process

from logctl import api
from logctl.admin.changes.plan_files import read_plan
from logctl.admin.journal.journal import Invocation, Journal


@pytest.fixture
def site(bootstrap, tmp_path, monkeypatch):
    """Return a function that runs a command line in a context with rules, and checks the exit code."""
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)

    def run(line, code=0, **options):
        done = run_in_process(*shlex.split(line), **options)
        assert done.code == code, (line, done.err)
        return done

    write_rules(protected=[])
    run(f"context add prod -b {bootstrap} --rules rules.yaml --use")
    return run


def write_rules(**sections):
    entries = {name: [{**rule, "message": "Ask first."} for rule in rules] for name, rules in sections.items()}
    Path("rules.yaml").write_text(json.dumps(entries))


@pytest.mark.smoke
def test_every_path_to_a_protected_resource_is_refused(site, name, bootstrap):
    write_rules(protected=[{"topics": name, "groups": name}])
    site(f"topic create {name}")
    site("audit undo last -y", 5)
    site(f"record produce {name}", stdin="a\n")
    site(f"group reset {name} --topic {name} --to-earliest -y")
    Path("plan.json").write_text(site(f"topic delete {name} --dry-run -o json --override-rules why").out)
    Path("state.yaml").write_text(f"owner: a\nscope: {{topics: [{name}]}}\ntopics: []")
    for line in (
        f"topic delete --matching '{name}*' -y",
        f"topic delete {name} --dry-run",
        f"topic delete {name} -y -b {bootstrap}",
        f"topic delete {name} -y -b {bootstrap} -C prod",
        "topic delete --plan plan.json -y",
        f"topic trim {name} --to-latest -y",
        f"topic alter {name} --partitions 2 -y",
        f"config set --topic {name} segment.ms=1d -y",
        "config set --broker-defaults log.retention.ms=1d --dry-run",
        "state plan state.yaml --delete",
        "state apply state.yaml --delete -y",
        f"group reset {name} --topic {name} --to-latest -y",
        f"group delete {name} -y",
        f"record consume {name} --group {name} -n 1",
    ):
        assert f"{name} is protected: Ask first." in site(line, 5).err


@pytest.mark.smoke
def test_an_override_needs_a_reason_a_confirmation_and_the_journal(site, topic):
    write_rules(protected=[{"topics": topic, "against": "deletion"}])
    site(f"config set --topic {topic} retention.ms=-1 -y")
    site("audit undo last -y", 5)
    site(f"config set --topic {topic} cleanup.policy=compact -y", 5)
    site(f"topic delete {topic} -y --override-rules ' '", 2)
    site(f"topic delete {topic} -y --override-rules --dry-run", 2)
    site(f"topic delete {topic} --override-rules retired", 5)
    site(f"topic delete {topic} -y --override-rules retired", 5, env={"LOGCTL_JOURNAL": "off"})
    site("audit undo last -y --override-rules mistake")
    assert site(f"topic delete {topic} -y --override-rules retired").err.count("overriding the rules") == 1
    assert f": retired\n  topic {topic} is protected" in site("audit show last").out
    assert "mistake" in site("audit list -o wide").out


@pytest.mark.on_both
@pytest.mark.smoke
def test_conditions_see_the_defaults_of_the_brokers(site, topic):
    write_rules(topics=[{"require": "topic.replication_factor >= 3"}])
    assert "would have replication factor 1" in site(f"topic create {topic}-new", 5).err
    assert "does not exist" in site(f"record produce {topic}-new", 5, stdin="a\n").err
    site(f"topic clone {topic} {topic}-new", 5)
    write_rules(topics=[{"require": "topic.retention_ms <= to_ms('1d')", "when": f"topic.name.startsWith('{topic}')"}])
    for flags in ("", "--replication-factor 9"):  # the cluster does not validate the second creation
        assert "(7 d)" in site(f"topic create {topic}-new {flags}", 5).err
    site("config set --broker-defaults log.retention.ms=9d --dry-run", 5)
    site(f"config set --topic {topic} retention.ms=-1 -y", 5)
    site(f"config set --topic {topic} segment.ms=1d -y")
    site(f"config set --topic {topic} retention.ms=1d -y")
    assert "(7 d)" in site(f"config unset --topic {topic} retention.ms -y", 5).err
    site("config set --broker-defaults log.retention.ms=9d --dry-run")


@pytest.mark.smoke
def test_a_playbook_is_refused_before_its_first_step(site, name):
    write_rules(topics=[{"require": "topic.partitions <= 2"}])
    steps = [
        {"change": "topic create", "with": {"topic": name}},
        {"change": "topic alter", "with": {"topic": name, "partitions": 3}},
    ]
    Path("grow.yaml").write_text(json.dumps({"name": "grow", "description": "Grow.", "steps": steps}))
    for line in ("plan grow.yaml", "run grow.yaml --dry-run", "run grow.yaml -y"):
        assert "would have partitions 3" in site(f"playbook {line}", 5).err
    assert name not in site("topic list").out
    site("playbook run grow.yaml -y --override-rules launch")
    assert ": launch" in site("audit show last").out


def test_the_python_api_and_a_resume_follow_the_rules(site, topic):
    with api.connect(context="prod") as kafka:
        plan = kafka.topic.delete(topic)
        write_rules(protected=[{"topics": topic}])
        for call in (plan.preview, plan.document, lambda: plan.apply(yes=True)):
            with pytest.raises(api.Declined, match="override_rules=REASON"):
                call()
        assert topic in plan.preview(override_rules="retired")
        planned = read_plan(json.dumps(plan.document(override_rules="retired")), "plan")
        recording = Journal().begin(planned, Invocation(context="prod"))
        recording.planned()
        recording.ended("interrupted", None)
        assert "is protected" in site("audit resume last -y", 5).err
        assert "overriding the rules" in plan.apply(yes=True, override_rules="retired").warnings[0]
    assert ": retired" in site("audit show last").out


@pytest.mark.smoke
def test_a_missing_file_refuses_changes_but_not_reads(site, topic, bootstrap):
    Path("rules.yaml").unlink()
    site(f"topic describe {topic}")
    assert "rules of context prod cannot be used" in site(f"topic delete {topic} -y --override-rules why", 5).err
    site("context test", 2)
    site(f"context add other -b {bootstrap} --rules rules.yaml", 2)
    assert "no longer has rules" in site(f"context add prod -b {bootstrap} --replace").err


def test_context_listings_name_the_context_of_the_environment(site):
    for verb in ("list", "show"):
        assert "use context other, not" in site(f"context {verb}", env={"LOGCTL_CONTEXT": "other"}).err
        assert "LOGCTL_CONTEXT" not in site(f"context {verb}", env={"LOGCTL_CONTEXT": "prod"}).err


@pytest.mark.smoke
def test_a_rule_with_unlike_types_refuses_only_what_it_has_to_judge(site, name, bootstrap):
    site(f"topic create {name}")
    write_rules(topics=[{"require": "topic.configs['retention.ms'] in [-1]"}])
    assert "in ['-1']" in site(f"context add other -b {bootstrap} --rules rules.yaml", 2).err
    assert "in ['-1']" in site(f"config set --topic {name} retention.ms=-1 -y", 5).err
    site(f"config set --topic {name} segment.ms=1d -y")
    write_rules(topics=[{"require": "topic.configs['retention.ms'] in ['-1']"}])
    site(f"config set --topic {name} retention.ms=-1 -y")


@pytest.mark.smoke
def test_a_topic_with_offsets_of_a_protected_group_is_not_deleted(site, name):
    site(f"topic create {name} {name}-unread")
    site(f"group reset {name} --topic {name} --to-earliest -y")
    write_rules(protected=[{"groups": name, "against": "deletion"}])
    assert f"group {name} is protected" in site(f"topic delete {name} -y", 5).err
    site(f"topic delete {name}-unread -y")


@pytest.mark.smoke
def test_added_partitions_leave_a_protected_group_alone(site, name):
    site(f"topic create {name}")
    site(f"group reset {name} {name}-free --topic {name} --to-earliest -y")
    write_rules(protected=[{"groups": name}])
    site(f"topic alter {name} --partitions 2 -y", code=5)
    grown = site(f"topic alter {name} --partitions 2 -y -o json --allow first-records-skipped")
    [left] = json.loads(grown.out)["remaining"]
    assert left["fields"]["groups"] == [name]
