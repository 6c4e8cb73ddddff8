"""The sizes of volumes as brokers report them."""

import pytest

from logctl.client.admin.log_dirs import _log_dir
from logctl.wire.messages.describe_log_dirs import DescribeLogDirsResult


@pytest.mark.parametrize(("reported", "size_bytes"), [(-1, None), (2**63 - 1, None), (2**50, 2**50)])
def test_an_overflowed_size_is_unknown(reported, size_bytes):
    result = DescribeLogDirsResult(log_dir="/data", total_bytes=reported, usable_bytes=reported)
    assert _log_dir(1, result).total_bytes == size_bytes
