"""`logctl up --tier`: what is refused before a node starts."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.fakes.scripted_bucket import error, scripted_bucket
from support.shared.cli_up_tier import Up, up

from logctl.tier import names

__all__ = ["up"]

KEYS = "-c", f"{names.S3_KEY_ID}=id", "-c", f"{names.S3_SECRET_KEY}=hunter2"


@pytest.mark.parametrize(
    ("options", "code", "words"),
    [
        (["--tier", "memory://"], 2, "--tier: a memory:// remote store"),
        (["--tier", ""], 2, "is empty"),
        (["--tier", "s3://id:hunter2@bucket"], 2, "must not contain credentials"),
        (["--tier", "cold", "-c", f"{names.URL_SETTING}=file:///x"], 2, "cannot be combined with -c"),
        (["--tier", "cold", "-c", f"{names.SWITCH_SETTING}=false"], 2, "has no effect"),
        (["--tier", "data/node-1/cold"], 2, "part of a log directory"),
        (["--tier", "/dev/null/cold"], 1, "cannot create the folder"),
    ],
)
def test_an_unusable_store_is_refused_before_anything_is_written(
    up: Up, tmp_path: Path, options: list[str], code: int, words: str
) -> None:
    done = up(*options)
    assert (done.code, words in done.err, "hunter2" in done.err) == (code, True, False), done.err
    assert list(tmp_path.iterdir()) == []


def test_a_bucket_that_refuses_stops_the_first_start(up: Up, tmp_path: Path) -> None:
    with scripted_bucket(lambda request: error(403, "AccessDenied")) as bucket:
        done = up("--tier", bucket.url, *KEYS)
    assert (done.code, "refused an upload" in done.err, list(tmp_path.iterdir())) == (1, True, [])
