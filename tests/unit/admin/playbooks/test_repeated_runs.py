"""Which run a repeated job continues on a cluster with a shared journal."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.playbooks import shared_runs
from logctl.admin.playbooks.shared_runs import FAILED, INTERRUPTED, RUNNING, repeated_run


@pytest.mark.parametrize(
    ("state", "digest", "ends_meanwhile", "is_continued"),
    [
        (INTERRUPTED, "same", False, True),
        (RUNNING, "same", False, True),
        (RUNNING, "same", True, False),
        (FAILED, "same", False, False),
        (INTERRUPTED, "other", False, False),
    ],
)
def test_only_an_unended_run_of_the_same_playbook_is_continued(
    monkeypatch, state, digest, ends_meanwhile, is_continued
):
    journal = SimpleNamespace(open_ids={"r"})
    record = SimpleNamespace(run_id="r", name="p", state=state, journal=journal, cluster_id="c", digest=digest)
    record.parameters_digest, waits = "values", []

    def wait_for_leases(*_):
        waits.append(state)
        if ends_meanwhile:
            journal.open_ids.clear()
        return ends_meanwhile

    fix_results(
        monkeypatch, shared_runs, is_shared=True, journal_to_read=journal, text_digest="same",
        parameters_digest="values", read_runs=SimpleNamespace(records=[record], find=lambda _: record),
        read_history=SimpleNamespace(records=[]),
    )  # fmt: skip
    monkeypatch.setattr(shared_runs, "wait_for_leases", wait_for_leases)
    found = repeated_run(offline_session(cluster_id="c"), SimpleNamespace(name="p", text="", steps=()), {})
    assert (found, bool(waits)) == (record if is_continued else None, is_continued or ends_meanwhile)
