import pytest

from logctl.admin.remote.expected_change import compare
from logctl.common.errors import OperationFailed


@pytest.mark.parametrize(
    ("subject", "old", "new", "warning"),
    [
        ("certificate", {"A": "1", "B": "1"}, {"A": "2", "B": "2"}, ""),
        ("certificate", {"A": "1", "B": "1"}, {"A": "2", "B": "1"}, "at listener B"),
        ("certificate", {}, {"A": "2"}, "cannot verify"),
        ("version", {"logctl": "0.6.0"}, {"logctl": "0.7.0"}, ""),
        ("version", {"apache": "4.3-IV0"}, {"apache": "4.4-IV2"}, ""),
        ("version", {"apache": "4.3-IV0"}, {"apache": "4.3-IV0"}, "cannot verify"),
    ],
)
def test_a_change_that_is_partial_or_unseen_gets_a_warning(subject, old, new, warning):
    text = compare("node 1", {"subject": subject, "old": old, "is_required": True}, new)
    assert warning in text
    assert bool(text) == bool(warning)


@pytest.mark.parametrize(
    ("subject", "old", "new"),
    [("certificate", {"A": "1", "B": "1"}, {"A": "1"}), ("version", {"logctl": "0.6.0"}, {"logctl": "0.6.0"})],
)
def test_an_unchanged_node_fails(subject, old, new):
    with pytest.raises(OperationFailed):
        compare("node 1", {"subject": subject, "old": old, "is_required": True}, new)
