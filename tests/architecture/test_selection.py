"""The options, folders and marks that select tests, on a small project that uses the same plugin."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

FILES = {
    "unit/log/test_mixed.py": """
def test_unit(): pass
@pytest.mark.slow
def test_slow(): pass
def test_unmarked(): os.system("true")
""",
    "simulation/test_marked.py": "pytestmark = pytest.mark.integration\ndef test_process(): os.system('true')",
    "integration/test_nodes.py": """
def test_cluster(): os.system("true")
@pytest.mark.smoke
def test_smoke(): os.system("true")
@pytest.mark.smoke
@pytest.mark.java
def test_java(): os.system("true")
""",
    "interop/behaviour/test_topic.py": "@pytest.mark.smoke\ndef test_bundled_engine(): os.system('true')",
    "interop/admin/remote/test_site_under_traffic.py": "def test_longest(): os.system('true')",
}
QUICK = {"unit": "PASSED", "smoke": "PASSED", "bundled_engine": "PASSED", "unmarked": "FAILED"}
INTEGRATION = dict.fromkeys(("slow", "process", "cluster"), "PASSED")
INTEROP = dict.fromkeys(("java", "longest"), "PASSED")


@pytest.mark.parametrize(
    ("arguments", "outcomes"),
    [
        ([], QUICK),
        (["--rest"], INTEGRATION | INTEROP),
        (["--all"], QUICK | INTEGRATION | INTEROP),
        (["tests"], QUICK | INTEGRATION | INTEROP),
        (["--stage", "quick"], QUICK),
        (["--stage", "integration"], INTEGRATION),
        (["--stage", "interop"], INTEROP),
    ],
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
