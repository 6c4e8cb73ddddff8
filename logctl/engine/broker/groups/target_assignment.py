"""What a consumer group's division rests on, and the division itself: topics, patterns, epochs, targets.

Every step here is taken while a heartbeat or join of one member is answered, as in Apache Kafka: nothing runs on its
own. The group epoch rises when a member's subscription changes, when a member goes, or when the *metadata hash* shows
that a topic the group reads has come, gone or grown.

A topic that logctl is restoring counts as missing. Its offsets are withheld (`commits.py`), and `poll` of a Java
consumer with this protocol throws once an assigned partition has had no offset for `default.api.timeout.ms`.

A new target is computed at most once in `group.consumer.assignment.interval.ms`, so that many joins cost few divisions.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Final

from logctl.engine.broker.coordinators.result import CoordinatorResult
from logctl.engine.broker.groups.assignors import Assignor, MemberSubscription
from logctl.engine.broker.groups.assignors.range import assign_ranges
from logctl.engine.broker.groups.assignors.uniform import assign_uniformly
from logctl.engine.broker.groups.consumer import ConsumerGroup, ConsumerGroupMember, ResolvedRegex, Target
from logctl.engine.broker.groups.context import GroupContext
from logctl.engine.broker.groups.epoch_rules import is_assignment_due, topics_hash
from logctl.engine.broker.groups.regex import InvalidPattern, matching
from logctl.engine.broker.groups.settings import METADATA_REFRESH_MS, REGEX_REFRESH_MIN_MS
from logctl.wire import errors
from logctl.wire.closed_topics import is_restoring
from logctl.wire.errors import WireError

ASSIGNORS: Final[dict[str, Assignor]] = {"uniform": assign_uniformly, "range": assign_ranges}


class TargetAssignmentBuilder:
    """The steps, over one partition's groups."""

    def __init__(self, context: GroupContext) -> None:
        self._context = context

    # Topics.

    def topic_ids(self, group: ConsumerGroup, member: ConsumerGroupMember) -> frozenset[bytes]:
        """The topics the member reads and that can be assigned."""
        topics = self._context.image.topics
        return frozenset(topics[name].topic_id for name in self._assignable(group.topics_of(member)))

    def metadata_hash(self, group: ConsumerGroup) -> int:
        return topics_hash(self._context.image, self._assignable(group.subscribed_names()))

    def _assignable(self, names: Iterable[str]) -> list[str]:
        image = self._context.image
        return [name for name in set(names) if name in image.topics and not is_restoring(image.topic_configs(name))]

    def refresh(self, result: CoordinatorResult, group: ConsumerGroup, bump: bool) -> None:
        """Raise the group epoch if `bump` says so or the topics have changed; look again in an hour at the latest."""
        if not bump and result.now_ms < group.refresh_at_ms:
            return
        metadata_hash = self.metadata_hash(group)
        if bump or metadata_hash != group.metadata_hash:
            group.write_epoch(result, group.epoch + 1, metadata_hash)
        group.refresh_at_ms = result.now_ms + METADATA_REFRESH_MS
        if group.has_partition_metadata:
            group.erase_partition_metadata(result)

    # Patterns.

    def check_regex(
        self, group: ConsumerGroup, regex: str, shows_topic: Callable[[str], bool]
    ) -> dict[str, frozenset[str]]:
        """The topics of a new pattern, without those that the client may not describe. Raises WireError
        INVALID_REGULAR_EXPRESSION."""
        if not regex or regex in group.regexes:
            return {}
        return self._match([regex], shows_topic)

    def _match(self, regexes: list[str], shows_topic: Callable[[str], bool]) -> dict[str, frozenset[str]]:
        names, clock = self._context.image.topics, self._context.clock
        try:
            return {regex: frozenset(filter(shows_topic, matching(regex, names, clock))) for regex in regexes}
        except InvalidPattern as error:
            message = f"SubscribedTopicRegex `{regexes[0]}` is not a valid regular expression: {error}."
            raise WireError(errors.INVALID_REGULAR_EXPRESSION, message) from None

    def put_resolved(self, result: CoordinatorResult, group: ConsumerGroup, found: dict[str, frozenset[str]]) -> bool:
        """Note what patterns match; answers whether that is anything else than before."""
        changed = False
        for regex, topics in found.items():
            before = group.regexes.get(regex)
            changed |= topics != (before.topics if before else frozenset())
            resolved = ResolvedRegex(topics, self._context.image_version, result.wall_ms)
            group.write_regex(result, regex, resolved)
        return changed

    def refresh_regexes(
        self, result: CoordinatorResult, group: ConsumerGroup, shows_topic: Callable[[str], bool]
    ) -> bool:
        """Match the group's patterns anew when topics have come, or after `regex.refresh.interval.ms`, but not twice
        within ten seconds. Answers whether any matches something else than before."""
        if not group.regexes:
            return False
        age_ms = result.wall_ms - max(resolved.timestamp for resolved in group.regexes.values())
        seen = min(resolved.version for resolved in group.regexes.values())
        is_old = not 0 <= age_ms <= self._context.settings.regex_refresh_interval_ms  # negative: by another clock
        if 0 <= age_ms <= REGEX_REFRESH_MIN_MS or not (is_old or seen < self._context.topics_version):
            return False
        try:
            return self.put_resolved(result, group, self._match(list(group.regexes), shows_topic))
        except WireError:
            return False

    def drop_unread_regexes(self, result: CoordinatorResult, group: ConsumerGroup) -> None:
        read = {member.regex for member in group.members.values()}
        for regex in [regex for regex in group.regexes if regex not in read]:
            group.write_regex(result, regex, None)

    # Targets.

    def divide(self, result: CoordinatorResult, group: ConsumerGroup) -> None:
        """Compute a target for the group epoch, unless there is one or the last is too fresh."""
        if is_assignment_due(group, result.wall_ms, self._context.settings.assignment_interval_ms(group.group_id)):
            group.write_targets(result, self._new_targets(group))

    def _new_targets(self, group: ConsumerGroup) -> Mapping[str, Target]:
        wishes = {
            member_id: MemberSubscription(self.topic_ids(group, member), member.instance_id, group.target_of(member_id))
            for member_id, member in group.members.items()
        }
        topics = (self._context.image.topics[name] for name in self._assignable(group.subscribed_names()))
        sizes = {topic.topic_id: len(topic.partitions) for topic in topics}
        return self._assignor(group)(wishes, dict(sorted(sizes.items())))

    def _assignor(self, group: ConsumerGroup) -> Assignor:
        default = self._context.settings.consumer_assignors[0]
        # A record may name an assignor that only the node which wrote it had been given.
        return ASSIGNORS.get(group.assignor(default)) or ASSIGNORS[default]
