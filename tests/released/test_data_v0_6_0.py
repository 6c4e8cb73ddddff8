"""The current code opens the data of release 0.6.0; `v0.6.0/write_data.py` lists it."""

import pytest
from released.since_v0_6_0 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`


@pytest.fixture(scope="module")
def release():
    return "v0.6.0"
