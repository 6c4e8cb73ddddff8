"""The options and marks that select tests, on a small project that uses the same plugin."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

FILES = {
    "log/test_mixed.py": """
def test_unit(): pass
@pytest.mark.slow
def test_slow(): pass
@pytest.mark.integration
def test_process(): os.system("true")
def test_unmarked(): os.system("true")
""",
    "log/test_marked.py": "pytestmark = pytest.mark.java\ndef test_java(): pass",
    "integration/test_nodes.py": "def test_cluster(): pass\n@pytest.mark.smoke\ndef test_smoke(): os.system('true')",
    "interop/admin/remote/test_site_under_traffic.py": "def test_longest(): pass",
}
QUICK = {"unit": "PASSED", "smoke": "PASSED", "unmarked": "FAILED"}
REST = dict.fromkeys(("slow", "process", "java", "cluster", "longest"), "PASSED")


@pytest.mark.parametrize(
    ("arguments", "outcomes"), [([], QUICK), (["--rest"], REST), (["--all"], QUICK | REST), (["tests"], QUICK | REST)]
)
def test_each_test_is_in_exactly_one_set(tmp_path, arguments, outcomes):
    (tmp_path / "pytest.ini").touch()
    for name, source in FILES.items():
        path = tmp_path / "tests" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"import os, pytest\n{source}")
    env = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    env |= {"PYTHONPATH": str(Path(__file__).parents[1]), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-v", "-p", "xdist.plugin", "-p", "support.selection", *arguments]
    done = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
    results = dict(re.findall(r"::test_(\w+) (PASSED|FAILED)", done.stdout))
    assert results == outcomes, done.stdout + done.stderr
    assert "longest" not in list(results)[1:]
