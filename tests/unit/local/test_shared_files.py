"""The files of a data folder, which nodes that start together all write."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from logctl.local.bundled.settings import new_layout
from logctl.local.local_cluster import load_layout, save_layout
from logctl.local.local_nodes import write_private


@pytest.mark.slow
def test_writers_of_the_same_file_do_not_disturb_each_other(tmp_path):
    layout, options = new_layout(tmp_path, 3, 0, "id"), tmp_path / "options.json"

    def write(number):
        save_layout(tmp_path, layout)
        write_private(options, json.dumps({"writer": number}))

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(write, range(400)))
    assert load_layout(tmp_path) == layout
    assert json.loads(options.read_text())["writer"] in range(400)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["nodes.json", "options.json"]
    assert options.stat().st_mode & 0o777 == 0o600
