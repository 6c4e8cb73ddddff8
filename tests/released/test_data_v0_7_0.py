"""The current code opens the data of release 0.7.0; `v0.7.0/write_data.py` lists it."""

import pytest
from released.since_v0_7_0 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`


@pytest.fixture(scope="module")
def release():
    return "v0.7.0"
