"""Which unopened log counts as blank, so that retention need not look at its files."""

import pytest

from logctl.engine.log.disk import RealDisk
from logctl.engine.log.summary import summarize


@pytest.mark.parametrize(("segments", "is_blank"), [([b""], True), ([b"torn"], False), ([b"", b"records"], False)])
def test_only_one_empty_segment_is_a_blank_log(tmp_path, segments, is_blank):
    for base, data in enumerate(segments):
        (tmp_path / f"{base:020d}.log").write_bytes(data)
    assert summarize(RealDisk(), str(tmp_path), 0).is_blank == is_blank
