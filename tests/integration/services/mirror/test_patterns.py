"""Patterns that match nothing or are regular expressions, in the mirror and in the commands beside it."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator

import pytest
from support.clusters.mirrors import PATIENCE_S, ClusterPair, cluster_pair
from support.command_runner import run_command

from logctl.client.deadline import Deadline
from logctl.services.mirror.model.control import ControlWriter


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        for topic in ("orders", "orders.eu", "pii.cards", "cards-v2"):
            pair.source.create(topic)
        pair.source.fill("orders", 3)
        for group in ("billing", "a|b"):
            pair.source.logctl("group", "reset", group, "--topic", "orders", "--to-offset", "2", "-y")
        yield pair


@pytest.mark.parametrize(
    ("option", "pattern", "spelling"),
    [
        ("--exclude", ".*cards", "'*cards'"),
        ("--exclude", "cards.*", "'cards*'"),
        ("--topic", ".*", "'*'"),
        ("--group", ".*", "'*'"),
        ("--exclude-group", "billing,audit", "'billing' 'audit'"),
    ],
)
def test_a_regular_expression_is_refused_before_anything_is_written(pair, option, pattern, spelling):
    before = pair.target.topics()
    for mode in ("--once", "--dry-run"):
        done = run_command(*pair.run_words(mode, "--mirror", "refused", option, pattern))
        assert done.code == 2
        assert f"{option} {pattern}" in done.err
        assert spelling in done.err
    assert pair.target.topics() == before


def test_a_unit_is_checked_without_the_source():
    words = "mirror", "run", "--from", "127.0.0.1:1", "--to", "127.0.0.1:2", "--systemd-unit"
    assert run_command(*words, "--exclude", ".*cards").code == run_command(*words, "--group", ".*").code == 2
    done = run_command(*words, "--exclude", "pii.*", "--group", "a|b")
    assert done.code == 0
    assert "a|b" in done.err
    assert "pii" not in done.err


def test_a_single_pass_that_selects_nothing_fails_and_writes_nothing(pair):
    before = pair.target.topics()
    assert "--topic bills*" in pair.run_once("--mirror", "empty", "--topic", "bills*", code=1).err
    assert pair.target.topics() == before


def test_patterns_without_a_match_are_named_by_every_command_of_a_mirror(pair, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    options = "--mirror", "named", "--topic", "orders.*", "--topic", "orders", "--exclude", "secret*", "--group", "a|b"
    errors = [run_command(*pair.run_words("--dry-run", "-o", "json", *options)).err]
    try:
        command = [sys.executable, "-m", "logctl", *pair.run_words("--detach", "--name", "named", *options)]
        errors.append(subprocess.run(command, capture_output=True, text=True, check=True).stderr)
    finally:
        assert run_command("service", "stop", "named").code == 0
    errors.append(pair.run_once(*options).err)
    errors.append(pair.target.logctl("mirror", "status", "named", "-o", "json").err)
    errors.append(pair.target.logctl("mirror", "status", "named", "--source-lost").err)
    errors.append(pair.target.logctl("mirror", "verify", "named").err)
    errors.append(pair.target.logctl("mirror", "failover", "named", "--dry-run").err)
    mirrors = pair.target.logctl("mirror", "list", "-o", "json").json["mirrors"]
    errors += [mirror["account"] for mirror in mirrors if mirror["name"] == "named"]
    assert len(errors) == 8
    for text in errors:
        assert text.count("matches --exclude secret*") == 1
        assert "'orders*'" in text
        assert "--group a|b" not in text


def test_a_stored_regular_expression_still_opens_and_is_named(pair):
    pair.run_once("--mirror", "stored", "--topic", "pii*")
    definition = pair.target.control("stored").definition._replace(excluded_topics=(".*cards",), groups=(".*",))
    with pair.target.cluster() as cluster:
        ControlWriter(cluster, "stored").write_definition(definition, Deadline(PATIENCE_S))
    text = pair.run_once("--mirror", "stored", "--topic", "pii*", "--exclude", ".*cards", "--group", ".*").err
    assert "--exclude .*cards" in text
    pair.run_once("--mirror", "stored", "--topic", "pii*", "--exclude", ".*", code=2)
    assert len(pair.target.logctl("mirror", "account", "stored", "-o", "json").json["pattern_warnings"]) == 2
    for words in (("status",), ("verify",), ("failover", "-y", "--quiet-period", "100ms")):
        text = pair.target.logctl("mirror", words[0], "stored", *words[1:]).err
        assert "--exclude .*cards" in text, words
        assert "--group .*" in text, words


@pytest.mark.parametrize(
    ("command", "code", "named"),
    [
        ("topic list orders* bills* -o json", 0, "no topic matches bills*"),
        ("topic list orders.*", 0, "'orders*'"),
        ("topic list --topic orders,bills-*", 0, "'bills-.*'"),
        ("topic describe orders|bills", 2, "'orders' 'bills'"),
        ("topic delete --matching orders* --matching bills* --dry-run", 0, "no topic matches bills*"),
        ("topic delete --matching bills* --if-exists -y", 0, "no topic matches bills*"),
        ("config set --topics-matching .*cards retention.ms=1h -y", 2, "'*cards'"),
        ("reassign execute --balance replicas --pin bills* --dry-run", 0, "--pin bills*"),
        ("topic delete --matching bills* -y", 1, "no topic matches bills*"),
        ("compact status bills*", 0, "no topic matches bills*"),
        ("compact status orders*", 0, "no compacted topic matches orders*"),
        ("compact restore orders* -y", 0, "orders* selects nothing"),
        ("compact status .*cards", 2, "'*cards'"),
        ("record consume orders --key user.*", 0, "--key-regex"),
        ("record consume orders --key ^user --invert", 0, "--key-regex"),
        ("record consume .*cards", 2, "'*cards'"),
        ("record consume orders --key absent*", 0, "to the end; searched for --key absent*"),
        ("record consume orders --key .*1", 0, "'*1'"),
        ("record consume orders -X logctl.mask=header:.*token", 2, "'*token'"),
        ("group list a|b audit* absent", 0, "no group matches absent"),
        ("group lag (billing|audit)", 2, "'billing' 'audit'"),
        ("group lag team|*", 0, "no group matches team|*"),
        ("group delete --matching team|* -y", 1, "no group matches team|*"),
        ("group delete --matching team|* --if-exists -y", 0, "no group matches team|*"),
        ("group clone-offsets billing b2 --topics-matching o* --topics-matching x* --dry-run", 0, "matches x*"),
        ("group delete --matching billing --matching audit* --dry-run", 0, "no group matches audit*"),
        ("user list app-.*", 2, "'app-*'"),
        ("stream list shop*", 0, "matches shop*"),
        ("state export --topic orders* --topic bills*", 0, "no topic matches bills*"),
        ("state export --topic .*", 2, "'*'"),
        ("metrics show --topic-exclude bills-*", 0, "--topic-exclude bills-*"),
    ],
)
def test_other_commands_follow_the_same_rules(pair, command, code, named):
    assert named in pair.source.logctl(*command.split(), code=code).err


def test_the_scope_of_a_state_file_is_checked(pair, tmp_path):
    path = tmp_path / "state.yaml"
    path.write_text("owner: shop\nscope: {topics: ['new-*', 'bills*']}\ntopics: [{name: new-orders}]\n")
    done = pair.source.logctl("state", "plan", str(path))
    assert "bills*" not in done.out + done.err, "an unused scope needs no decision"
    assert "new-*" not in done.out + done.err
    path.write_text("owner: shop\nscope: {topics: ['new-.*']}\ntopics: [{name: new-orders}]\n")
    assert "'new-*'" in pair.source.logctl("state", "plan", str(path), code=2).err
