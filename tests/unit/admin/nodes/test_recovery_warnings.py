"""A recovery of the quorum is refused if it discards a longer metadata log that the operator has not passed over."""

from unittest.mock import Mock

import pytest

from logctl.admin.nodes import quorum_recovery


@pytest.mark.parametrize(
    ("end_offset", "names_log", "refusing"), [(9, False, ["longer-log-discarded"]), (5, False, []), (9, True, [])]
)
def test_a_longer_log_is_discarded_only_for_a_named_copy(monkeypatch, end_offset, names_log, refusing):
    monkeypatch.setattr("logctl.local.bundled.recovery.end_text", lambda _: "offset 5")
    image = Mock(topic_names={}, topics={})
    node = Mock(node_id=2, log=Mock(epoch=1, end_offset=end_offset, image=image))
    recovery = Mock(source=Mock(epoch=1, end_offset=5, image=image), nodes=[node])
    found = quorum_recovery._warnings(recovery, is_moved=False, names_log=names_log)
    assert [entry.kind for entry in found if entry.refuses] == refusing
