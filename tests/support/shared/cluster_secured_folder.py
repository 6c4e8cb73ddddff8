"""Helpers of the files test_secured_folder.py in integration/engine/cluster and interop/engine/cluster."""

import pytest
from support.clusters.data_folder import data_folder


@pytest.fixture
def folder(tmp_path):
    with data_folder(tmp_path / "secured") as made:
        yield made
