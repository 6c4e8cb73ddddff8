"""How long a restart waits for its node."""

import pytest

from logctl.admin.contexts.session import ClusterTarget
from logctl.admin.nodes.restart import restart_timeout_s
from logctl.cli.shell.options import DEFAULT_TIMEOUT
from logctl.cli.shell.session import connected


@pytest.mark.parametrize(
    ("timeout", "node_timeout_s", "expected_s"),
    [(DEFAULT_TIMEOUT, None, 600), ("5s", None, 5), ("20m", None, 1200), ("5s", 90.0, 90)],
)
def test_only_a_given_timeout_limits_the_wait(timeout: str, node_timeout_s: float | None, expected_s: float) -> None:
    with connected(ClusterTarget("127.0.0.1:1"), timeout) as session:  # nothing is sent
        assert restart_timeout_s(session, {"node_id": 1, "timeout_s": node_timeout_s}) == expected_s
