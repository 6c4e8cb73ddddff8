"""How a plan and the errors of its steps read."""

import pytest

from logctl.admin.changes.risk import Risk
from logctl.admin.playbooks.account import checklist_text
from logctl.admin.playbooks.model import step_label
from logctl.admin.playbooks.option_hints import explaining_options
from logctl.admin.playbooks.planning import CHANGES, CHECKED, HOLDS, REFUSED, PlannedStep
from logctl.admin.playbooks.reader import read_playbook
from logctl.common.errors import Declined


@pytest.mark.parametrize(
    ("key", "label"),
    [
        ("2", "2"),
        ("2.broker=2.1", "2.1 (broker 2)"),
        ("2.topic=a.1.b.3.item=x.1.undo.2", "2.3.1.undo.2 (topic a.1.b, x)"),
    ],
)
def test_a_label_names_the_items_after_the_number(key, label):
    assert step_label(key) == label


def test_the_checklist_fits_the_width():
    steps = [
        PlannedStep("1", "replicas are in sync", CHECKED, (HOLDS,)),
        PlannedStep("2", "trim", CHANGES, ("delete 500 records of topic orders for good",), risk=Risk.DESTRUCTIVE),
        PlannedStep("3", "grow", REFUSED, ("no such topic",)),
    ]
    assert checklist_text(steps, 40).splitlines() == [
        "  [x] 1  replicas are in sync: holds now",
        "  [ ] 2  trim  [destructive]",
        "         delete 500 records of topic",
        "         orders for good",
        "  [!] 3  grow: refused",
        "         no such topic",
    ]


@pytest.mark.parametrize(
    ("hint", "added"),
    [
        ("run logctl compact trigger a --partition 0 --close-segments", "--close-segments is `-p close=true`"),
        ("add --partition 0", "--partition is `partition: VALUE` in the step's `with`"),
        ("run `logctl record consume a --partition 0`", ""),
    ],
)
def test_a_hint_stays_whole_and_gets_the_playbooks_form_of_its_options(hint, added):
    playbook = read_playbook(
        "name: a\ndescription: A.\nparameters: {close: {type: boolean, description: B.}}\n"
        "steps: [{change: compact trigger, with: {topics: a, close_segments: '${close}'}}]",
        "a.yaml",
    )
    with pytest.raises(Declined) as raised, explaining_options(playbook.steps[0].kind, playbook):
        raise Declined("refused", hint)
    assert raised.value.hint == hint + (added and f"; in this playbook, {added}")
