"""The text of a stored run may name commands that no longer exist."""

import pytest

from logctl.admin.changes.registry import written_operation
from logctl.admin.playbooks.reader import read_playbook
from logctl.common.errors import UsageError


def step(command, arguments):
    text = f"name: a\ndescription: A.\nsteps:\n  - change: {command}\n    with: {{{arguments}}}\n"
    return read_playbook(text, "a.yaml", checks_fields=False).steps[0].kind


@pytest.mark.parametrize(
    ("former", "present"),
    [
        (("topic set-rf", "topic: a, factor: 3"), ("topic alter", "topic: a, replication_factor: 3")),
        (("topic add-partitions", "topic: a, --total: 3"), ("topic alter", "topic: a, partitions: 3")),
        (("partition move", "topic: a, to: [1, 2]"), ("reassign move", "topic: a, to: [1, 2]")),
        (("partition move", "reassignment-json-file: m.json"), ("reassign execute", "file: m.json")),
        (("partition balance", "exclude: ['1']"), ("reassign execute", "balance: bytes, pin: ['1']")),
        (("partition balance", "by: replicas"), ("reassign execute", "balance: replicas")),
        (("partition cancel-move", "partitions: [a]"), ("reassign cancel", "partitions: [a]")),
        (("partition cancel-move", "everywhere: true"), ("reassign cancel", "")),
        (("partition cancel-move", "--all: true"), ("reassign cancel", "")),
        (("partition unthrottle", ""), ("reassign throttle clear", "all: true")),
    ],
)
def test_a_removed_command_is_read_as_the_step_with_the_same_effect(former, present):
    assert step(*former) == step(*present)


@pytest.mark.parametrize("arguments", ["", "all: false", "all: '${1 > 2}'"])
def test_a_cancellation_that_selects_nothing_is_read_and_does_not_cancel_all_moves(arguments):
    kind = step("partition cancel-move", arguments)
    with pytest.raises(UsageError, match="would not restrict"):
        written_operation(*kind)
