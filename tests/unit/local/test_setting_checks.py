"""Settings that a restart or an installation refuses before it stops a node."""

import pytest

from logctl.common.errors import UsageError
from logctl.local.setting_checks import check_setting_for


@pytest.mark.parametrize("engine", ["logctl", "apache"])
def test_a_request_limit_that_stops_replication_is_refused(engine):
    check_setting_for(engine, "socket.request.max.bytes", "4096", "-c")
    with pytest.raises(UsageError, match="would refuse the requests of other nodes"):
        check_setting_for(engine, "socket.request.max.bytes", "100", "-c")
