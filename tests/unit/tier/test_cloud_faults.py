"""Which failures of the resolver are worth a retry."""

import pytest

from logctl.tier.cloud_faults import CloudFailure


@pytest.mark.parametrize(
    ("text", "is_transient"),
    [("Name or service not known", False), ("nodename nor servname provided, or not known", True)],
)
def test_only_a_certainly_unknown_host_is_not_retried(text, is_transient):
    assert (
        CloudFailure.of(OSError(f"dns error: failed to lookup address information: {text}")).is_transient
        is is_transient
    )
