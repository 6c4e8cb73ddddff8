"""The current code opens the data of release 0.5.0; `v0.5.0/write_data.py` lists it."""

import os
import subprocess
import sys

import pytest
from released.archives import released_program
from released.clients import values
from released.since_v0_5_0 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`
from released.since_v0_5_0 import GUARDED


@pytest.fixture(scope="module")
def release():
    return "v0.5.0"


def test_a_store_is_continued_and_the_release_cannot_prune_it(guarded, release, tmp_path):
    store = guarded.folder / "backups"
    guarded("record", "produce", "sales", "--partition", "1", "-K", "=", stdin=b'south={"sold": 3600001}\n')
    env = guarded.env | released_program(release, tmp_path)
    guarded("topic", "create", "drafts")
    guarded("record", "produce", "drafts", stdin=b"a\n")
    assert "in backup point" in guarded.run("topic", "delete", "drafts", "-y").err
    guarded("backup", "create", "-y")
    objects = set(store.rglob("*"))
    for path in objects:
        os.utime(path, (0, 0))
    prune = "backup", "prune", "--store", str(store), "--older-than", "1ms", "-y"
    done = subprocess.run([sys.executable, "-Pm", "logctl", *prune], env=env, capture_output=True, check=False)
    assert (done.returncode, b"has format version 2" in done.stderr, set(store.rglob("*"))) == (1, True, objects)
    guarded(*prune)
    assert len(list(store.glob("data/sales/*"))) == 2  # the release's object is still in use
    guarded("backup", "verify")
    guarded("backup", "restore", "--topic", "sales", "--as", "restored-sales", "--no-groups", "-y")
    assert sorted(values(GUARDED, "restored-sales")) == sorted(values(GUARDED, "sales"))
