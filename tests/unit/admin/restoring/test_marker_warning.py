"""A restore that writes in transactions warns of the markers that it leaves."""

import pytest

from logctl.admin.restoring.guard import Protection
from logctl.client.marker_skips import SKIP_REMEDY


@pytest.mark.parametrize("protection", [Protection(by_transactions=True), Protection(by_brokers=True), Protection()])
def test_only_a_restore_with_transactions_warns_of_markers(protection):
    assert (SKIP_REMEDY in protection.sentence("orders")) == protection.by_transactions
