"""Whether a mirror's three topics still belong together. A mirror cannot go on with a part of its state: without its
positions it would copy records twice, and without its control topic it would forget its source and its failover.

The control topic has the ids of the three topics under the key `state-topics`.
"""

from __future__ import annotations

from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.positions import ranges
from logctl.client.routing import Cluster
from logctl.client.topic_table import RecordsLost, UnsuitableTopic
from logctl.common.advice import Command
from logctl.services.mirror.model import names
from logctl.services.mirror.model.control import ControlWriter, MirrorControl, read_control
from logctl.services.mirror.model.control_json import decode, encode, reading
from logctl.wire import errors

_KEY: Final = "state-topics"


class MirrorStateLost(RecordsLost):
    """A state topic was deleted, and others remain."""

    def __init__(self, name: str, topic: str) -> None:
        super().__init__(
            f"mirror {name} has lost its state in topic {topic}: the topic was deleted",
            f"the mirror cannot continue; remove the rest of its state with {Command(t'mirror delete {name}')}, and "
            "start a new mirror into empty target topics",
        )


def record_state_topics(cluster: Cluster, control: MirrorControl, deadline: Deadline) -> None:
    """Store the ids of the topics, unless they are stored."""
    if _KEY not in control.records:
        ids = {topic: found for topic, found in _topic_ids(cluster, control.name, deadline).items() if found}
        ControlWriter(cluster, control.name).write([(_KEY, encode({"ids": ids}))], deadline)


def check_state_topics(cluster: Cluster, control: MirrorControl, deadline: Deadline) -> None:
    """Raises MirrorStateLost. A mirror that does not exist, or whose first start is incomplete, has lost nothing."""
    name, ids = control.name, _topic_ids(cluster, control.name, deadline)
    control_topic, positions_topic, offsets_topic = names.state_topics(name)
    if control.definition is None:
        partition = positions_topic, 0
        has_copied = ids.get(positions_topic) and ranges(cluster, [partition], False, deadline)[partition].end
        if has_copied and read_control(cluster, name, deadline).definition is None:  # the mirror may just have started
            raise MirrorStateLost(name, control_topic)
        return
    with reading(name, _KEY):
        stored = dict(decode(control.records[_KEY])["ids"]) if _KEY in control.records else {}

    def is_intact(topic: str) -> bool:
        return topic in ids and ids[topic] in (None, stored.get(topic, ids[topic]))

    # The control topic is created last, so a broker that shows it does not lag behind the creation of the others.
    for topic in (positions_topic, offsets_topic):
        if is_intact(control_topic) and not is_intact(topic):
            raise MirrorStateLost(name, topic)


def refuse_foreign_state(cluster: Cluster, control: MirrorControl, deadline: Deadline) -> None:
    """Raises UnsuitableTopic if a new mirror's state topic exists with records. A mirror stores its definition before
    any position, and all its control records are JSON with a version."""
    if control.definition is not None:
        return
    name, taken = control.name, []
    if not all(value.startswith(b'{"version":') for value in control.records.values()):
        taken.append(names.control_topic(name))
    partition = names.offsets_topic(name), 0
    has_records = (
        _topic_ids(cluster, name, deadline).get(partition[0])
        and ranges(cluster, [partition], False, deadline)[partition].end
    )
    if has_records and read_control(cluster, name, deadline).definition is None:  # the mirror may just have started
        taken.append(partition[0])
    if taken:
        raise UnsuitableTopic(
            f"topic {taken[0]} on the target cluster has records that mirror {name} did not write",
            "give the mirror another name with --mirror",
        )


def _topic_ids(cluster: Cluster, name: str, deadline: Deadline) -> dict[str, str | None]:
    """Without the topics that do not exist. None for a topic with another error, such as a missing right."""
    return {
        topic.name: None if topic.error_code else topic.topic_id.hex()
        for topic in cluster.refresh(deadline, names.state_topics(name)).topics
        if topic.error_code != errors.UNKNOWN_TOPIC_OR_PARTITION
    }
