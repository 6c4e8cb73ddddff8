"""Every bundled playbook has a test on the untidy cluster."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]


def test_every_bundled_playbook_is_judged():
    files = (ROOT / "tests/integration/admin/playbooks/promises").glob("test_*.py")
    source = "\n".join(path.read_text(encoding="utf-8") for path in files)
    marks = re.findall(r"^[^#\n]*pytest\.mark\.judges\(([^)]*)\)", source, re.MULTILINE)
    judged = set(re.findall(r'"([^"]+)"', "".join(marks)))
    assert judged == {path.stem for path in (ROOT / "playbooks").glob("*.yaml")}
