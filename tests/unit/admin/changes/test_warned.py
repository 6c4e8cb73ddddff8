"""Warnings about the arguments of a change reach its plan."""

from types import SimpleNamespace

from logctl.admin.changes.operation import Plan, ReadyPlan
from logctl.admin.changes.warned import warned


def test_the_warnings_of_the_arguments_precede_those_of_the_plan():
    request = SimpleNamespace(resolve=lambda session: ReadyPlan(Plan("", warnings=("own",))))
    assert warned(request, ("added",)).resolve(None).plan(None).warnings == ("added", "own")
