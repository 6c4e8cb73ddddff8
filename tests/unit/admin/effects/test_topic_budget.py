"""The topics that an estimate does not reach."""

from types import SimpleNamespace

from logctl.admin.effects.topic_budget import estimated_in_time
from logctl.common.errors import DeadlineExceeded


def test_every_topic_without_an_estimate_is_named():
    deadline = SimpleNamespace(expired=False)

    def estimate(batch):
        deadline.expired = True
        raise DeadlineExceeded("late")

    interrupted, rest = estimated_in_time("the deletion", list("abcdefgh"), estimate, deadline, 2)
    assert interrupted.fields["topics"] == ["a", "b"]
    assert rest.message.endswith("c, d, e, f, g, h")
