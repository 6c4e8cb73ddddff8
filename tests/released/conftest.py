"""Failed assertions show their values also in the tests that several releases share."""

import pytest

pytest.register_assert_rewrite(
    "released.since_v0_3",
    "released.since_v0_4_0",
    "released.since_v0_5_0",
    "released.since_v0_6_0",
    "released.since_v0_7_0",
)
