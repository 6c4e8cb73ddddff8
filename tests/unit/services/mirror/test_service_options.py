"""What `mirror run` refuses before it connects, its file, and the protection of its topics."""

from __future__ import annotations

import re
import shlex

import pytest
from support.command_runner import run_command

from logctl.admin.contexts.local_services import restart_hint
from logctl.admin.contexts.services import service_of
from logctl.admin.contexts.session import session_with
from logctl.admin.contexts.target import mirror_side, resolve_connection
from logctl.admin.topics.service_topics import reserved_content
from logctl.cli.mirror.run_options import merged_options, requested_definition
from logctl.local.services import LocalService
from logctl.services.mirror.model.names import MAX_SLOTS, state_topics
from logctl.services.mirror.server.membership import SlotAssignment
from logctl.services.registry.plugin import REGISTRY

CLUSTERS = ("--from", "127.0.0.1:1", "--to", "127.0.0.1:2")


def unit(*words):
    """With --systemd-unit the options are checked, and no connection is made."""
    return run_command("mirror", "run", "--systemd-unit", *words)


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        ("--once", "--once cannot be combined with --systemd-unit"),
        ("-o json", "--output requires --dry-run"),
        ("-f -", "--file - (stdin) cannot be combined with"),
        ("--rate 10", "--rate must be at least 1KiB"),
        ("--topic a,b", "'a' 'b'"),
        ("--topic a:b", "no valid topic name can match the pattern 'a:b'"),
        ("--mirror a/b", "not a valid mirror name"),
        ("--source-alias target", "both have the alias target"),
        ("--replication-factor 0", "between 1 and 32767"),
        ("--session-timeout 10ms", "--session-timeout must be between 1s and 30m"),
        ("--exclude-subject a", "--exclude-subject requires --schemas"),
        ("--source-registry http://127.0.0.1:3", "--source-registry requires --schemas"),
    ],
)
def test_a_wrong_option_is_refused(options, sentence):
    done = unit(*CLUSTERS, *shlex.split(options))
    assert (done.code, sentence in done.err) == (2, True), done.err


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("", "must be a YAML mapping, with fields"),
        ("from: a", "no target cluster was given for the mirror"),
        ("topic: a", "unknown field 'topic'"),
        ("topics: [1]", "the field `topics` must be a list of patterns"),
        ("topics: []", "the field `topics` is empty"),
        ("prefix: old", "the field `prefix` must be true or false"),
        ("from: a\nfrom: b", "given twice"),
    ],
)
def test_a_wrong_file_is_refused(tmp_path, text, sentence):
    (tmp_path / "m.yaml").write_text(text)
    done = unit("-f", str(tmp_path / "m.yaml"))
    assert (done.code, sentence in done.err) == (2, True), done.err


def test_the_command_line_overrides_a_file_from_windows(tmp_path):
    text = "from: old\r\nto: new\r\ntopics: [a, b]\r\nexclude: 'a-*'\r\nprefix: true\r\n"
    (tmp_path / "m.yaml").write_bytes(text.encode("utf-16"))
    options = merged_options({"topics": ["c"], "exclude": None, "prefix": None}, str(tmp_path / "m.yaml"))
    definition = requested_definition(options, "old", "new")
    assert (definition.name, definition.topics, definition.excluded_topics) == ("old", ("c",), ("a-*",))
    assert definition.target_topic("c") == "old.c"


def test_exclusions_that_the_command_line_replaces_are_named(tmp_path):
    (tmp_path / "m.yaml").write_text("exclude: ['pii*', 'tmp*']\nexclude-groups: ['test-*']")
    done = unit(*CLUSTERS, "-f", str(tmp_path / "m.yaml"), "--exclude", "tmp*", "--exclude-group", "ci-*")
    assert (done.code, "pii*" in done.err, "test-*" in done.err, "tmp*" in done.err) == (0, True, True, False)


def test_a_duration_in_a_file_may_be_a_number_as_on_the_command_line(tmp_path):
    (tmp_path / "m.yaml").write_text("group-interval: 5\nstatus-interval: 0.5")
    done = unit(*CLUSTERS, "-f", str(tmp_path / "m.yaml"))
    given = unit(*CLUSTERS, "--group-interval", "5", "--status-interval", "0.5")
    assert (done.code, done.err) == (given.code, given.err)


@pytest.mark.parametrize("address", ["u:hunter2@127.0.0.1:1", "SASL_SSL://u:hunter2@127.0.0.1:1", "u:hunter2,x@[::1]"])
def test_an_address_with_credentials_is_refused_and_not_repeated(address):
    for done in (
        unit("--from", address, "--to", "127.0.0.1:2"),
        unit("--from", "127.0.0.1:2", "--to", address),
        run_command("context", "add", "old", "-b", address),
    ):
        assert (done.code, "must not contain a user name or a password" in done.err) == (2, True), done.err
        assert "hunter2" not in done.out + done.err


def test_the_registry_of_the_environment_replaces_that_of_neither_side(monkeypatch):
    monkeypatch.setenv("LOGCTL_REGISTRY_URL", "http://127.0.0.1:5")
    run_command("context", "add", "old", "-b", "127.0.0.1:1", "-X", "schema.registry.url=http://127.0.0.1:3")
    target = mirror_side("old")
    with session_with(resolve_connection(target), target, 1) as session:
        assert service_of(session, REGISTRY).urls == ("http://127.0.0.1:3",)


@pytest.mark.parametrize("kind", ["registry", "connect", "flink", "sql", "mirror"])
def test_the_hint_for_a_dead_service_has_only_options_of_its_command(kind):
    hint = restart_hint(LocalService("one", kind, "died", bootstrap="127.0.0.1:1"))
    _, *words = shlex.split(hint.split("`")[1])
    usage = run_command("help", *words[: words.index("run") + 1]).out
    assert [word for word in words if word.startswith("-") and not re.search(f" {word}[ ,]", usage)] == []


def test_the_unit_repeats_both_clusters_and_adds_no_connection_flag():
    [line] = [line for line in unit(*CLUSTERS, "--prefix").out.splitlines() if line.startswith("ExecStart=")]
    assert line.endswith("mirror run --from 127.0.0.1:1 --to 127.0.0.1:2 --prefix")


def test_a_read_only_context_is_a_source_but_no_target_and_masks_are_refused():
    for name, options in (("ro", ["--guard", "read-only"]), ("rw", []), ("masked", ["-X", "logctl.mask=key"])):
        added = run_command("context", "add", name, "-b", "127.0.0.1:1", *options)
        assert added.code == 0, added.err
    assert unit("--from", "ro", "--to", "rw").code == 0
    assert "context ro is read-only" in unit("--from", "rw", "--to", "ro").err
    assert "masking rules apply to the source cluster" in unit("--from", "masked", "--to", "rw").err


def test_the_state_topics_count_as_topics_of_a_service():
    assert {reserved_content(topic).text for topic in state_topics("old")} == {"the state of a mirror"}
    assert reserved_content("mirror.old.control") is None


@pytest.mark.parametrize("instances", [1, 2, 7, MAX_SLOTS + 1])
def test_each_partition_has_one_owner_and_the_shares_are_even(instances):
    members = tuple(map(str, range(instances)))
    assignments = [SlotAssignment("", "", 1, n if n < MAX_SLOTS else None, members) for n in range(instances)]
    shares = [[number for number in range(100) if one.owns(("orders", number))] for one in assignments]
    assert sorted(number for share in shares for number in share) == list(range(100))
    assert max(map(len, shares)) - min(map(len, shares[:MAX_SLOTS])) <= 1
