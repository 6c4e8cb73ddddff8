"""Every answer of the histories in which logctl is meant to differ from Apache Kafka 4.4, under its reason.

A row has a history, a text of Apache Kafka's transcript, and the text that ours has in place of its first occurrence.
The docstrings of the request handlers, which become docs/reference/protocol.md, list the same differences.
"""

from __future__ import annotations

_NO_START = "(start_offset=-1)"
_TOPIC = "topic_name=t topic_id=t"

DIFFERENCES: dict[str, list[tuple[str, str, str]]] = {
    "A start offset by `latest` is stored at once. In Apache Kafka the next leader chooses anew, and skips records.": [
        ("a_new_group_starts_at_the_end", "-> start=-1", "-> start=5"),
        (
            "a_new_group_starts_at_the_end",
            f"{_NO_START}])])]\nproduce t-0 2 -> at 5",
            "(start_offset=5 lag=0)])])]\nproduce t-0 2 -> at 5",
        ),
        ("trimming_passes_unread_records", _NO_START, "(lag=9)"),
        *[("a_topic_is_enlarged", f"(partition_index=1 lag=2) {_NO_START}", "(lag=0) (partition_index=1 lag=2)")] * 2,
        ("invalid_acknowledgements", "-> start=-1", "-> start=0"),
        ("records_of_another_member", "-> start=-1", "-> start=0"),
    ],
    "`by_duration` starts at the end if no record is recent enough. Apache Kafka fails until a record is written.": [
        ("a_new_group_starts_at_a_time", "t-0 OFFSET_NOT_AVAILABLE", "t-0"),
    ],
    "A new session notices a reset. Apache Kafka delivers from the old state while a member is connected.": [
        ("a_reset_while_the_connection_stays_open", "a fetch -> t-0 2-3x2", "a fetch -> t-0 0-3x1"),
    ],
    "A start offset beyond the log's end moves back to the end. Apache Kafka skips the new records below it.": [
        ("offsets_are_reset_beyond_the_log", "t-0 8-9x1", "t-0 6-9x1"),
    ],
    "Markers and gaps without a record are archived. Apache Kafka lends them, and librdkafka keeps their locks.": [],
    "Records below the log start offset are never delivered, and their locks do not hold the window.": [
        ("trimming_ends_inside_a_new_batch", "t-0 1-3x1", "t-0 3x1"),
        ("trimming_passes_a_full_window", "b fetch -> ok", "b fetch -> t-0 100-149x1"),
        ("a_trimmed_record_is_still_locked", "3 accept -> t-0 INVALID_RECORD_STATE", "3 accept -> t-0"),
    ],
    "A start offset that has followed the log's is stored at once. Apache Kafka counts trimmed records as lag.": [
        ("trimming_leaves_only_finished_records", "lag -> 2", "lag -> 0"),
    ],
    "Both engines store the start offset that holds when a write begins, and their writes begin at other moments.": [
        ("read_committed_passes_a_log_of_aborted_records", "start=0 4-6:acknowledgedx1", "start=7"),
        ("closing_releases_records", "(start_offset=3 lag=3)", "(lag=3)"),
        ("expired_locks_reach_the_delivery_limit", "(lag=0)", "(start_offset=2 lag=0)"),
    ],
    "A new coordinator repeats a streams member's tasks and the endpoints once: a response may have been lost.": [
        (
            "the_node_is_killed",
            "s heartbeat -> epoch=2",
            "s heartbeat -> epoch=2 new_endpoint_epoch active=1 standby=0 warmup=0 endpoints=[1:1+0]",
        ),
    ],
    "Apache Kafka fails on these odd requests: with UNKNOWN_SERVER_ERROR, an empty range, or mostly no response.": [
        (
            "offsets_are_described",
            "no response",
            f"groups=[(group_id=g topics=[({_TOPIC} partitions=[(partition_index=1 start_offset=-1) "
            "(start_offset=2 lag=3)])])]",
        ),
        (
            "offsets_are_described",
            "group_id=g UNKNOWN_SERVER_ERROR",
            f"group_id=g topics=[({_TOPIC} partitions=[(partition_index=-1 start_offset=-1)])]",
        ),
        ("offsets_are_described", "UNKNOWN_SERVER_ERROR", f"topics=[({_TOPIC} partitions=[{_NO_START}])]"),
        (
            "offsets_are_reset_to_odd_places",
            "UNKNOWN_SERVER_ERROR",
            f"responses=[({_TOPIC} partitions=[(partition_index=-1 UNKNOWN_TOPIC_OR_PARTITION)])]",
        ),
        ("an_acknowledgement_is_repeated", "UNKNOWN_SERVER_ERROR", "t-0 INVALID_RECORD_STATE"),
        ("session_requests_with_bad_fields", "mode=2 -> UNKNOWN_SERVER_ERROR", "mode=2 -> INVALID_REQUEST"),
        ("session_requests_with_bad_fields", "0--1x1 0-1x1", "0-1x1"),
    ],
}


def expected_of_logctl(name: str, text: str) -> str:
    """Turn Apache Kafka's transcript into the one that our node must give. Fails if a listed text is missing."""
    for history, theirs, ours in (row for rows in DIFFERENCES.values() for row in rows):
        if history == name:
            assert theirs in text or ours in text, f"Apache Kafka no longer answers {theirs!r}"
            text = text.replace(theirs, ours, 1)
    return text
