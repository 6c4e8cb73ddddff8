"""A trim stops at its time, and a deletion waits until the protected groups can be checked."""

import pytest

from logctl.admin.groups import groups
from logctl.common.errors import DeadlineExceeded
from logctl.services.backup.admin import deletions

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


def test_a_trim_by_time_keeps_every_record_from_that_time_on(logctl):
    logctl("config set --topic @ retention.ms=-1")
    for key, year in ("a", 2020), ("b", 2021):
        line = f"record produce {logctl.topic} --partition 0 --key-separator : --timestamp {year}-01-01T00:00Z"
        assert logctl.run(line, stdin=f"{key}:x\n".encode()).code == 0
    for year, kept in (2019, "ab"), (2020, "ab"), (2021, "b"), (2022, ""):
        logctl(f"topic trim @ --before {year}-01-01T00:00Z -y")
        assert logctl.keys() == kept


@pytest.mark.parametrize(("silent", "code"), [("broker 2", 5), ("billing", 5), ("unprotected", 0)])
def test_a_deletion_is_refused_while_a_protected_group_may_be_unseen(logctl, monkeypatch, tmp_path, silent, code):
    (rules := tmp_path / "rules.yaml").write_text("protected: [{groups: billing, message: Ask.}]")
    logctl(f"context add site -b {logctl.bootstrap} --rules {rules}")
    monkeypatch.setattr(groups, "select_groups", lambda *_: ({}, {silent: DeadlineExceeded("no answer")}))
    logctl("topic delete @ -y -C site", code)
    assert ("DeleteTopics" in logctl.writes) == (code == 0)


@pytest.mark.parametrize("is_hidden", [False, True])
def test_a_saved_deletion_warns_that_hidden_groups_lose_their_offsets(logctl, monkeypatch, tmp_path, is_hidden):
    logctl(f"context add saving -b {logctl.bootstrap} --backup-store {tmp_path}")
    if is_hidden:
        monkeypatch.setattr(deletions, "describes_all_groups", lambda *_: False)
    warnings = logctl.plan("topic delete @ -C saving")["warnings"]
    assert any("groups that you may not describe" in warning for warning in warnings) == is_hidden


def test_a_deletion_says_that_a_query_which_reads_the_topic_stops(logctl):
    logctl("group reset logctl-sql-@ --topic @ --to-earliest -y")
    assert "a query or mirror of logctl" in logctl.consequences("topic delete @")["topic-deleted"]["message"]
