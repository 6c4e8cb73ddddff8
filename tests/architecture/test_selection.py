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
def test_long_scenario(): pass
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
RELEASE = {"long_scenario": "PASSED"}


def run_pytest(folder, files, *arguments):
    (folder / "pytest.ini").touch()
    for name, source in files.items():
        path = folder / "tests" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"import os, pytest\n{source}")
    (folder / "tests/release_stage.txt").write_text("# A comment\n\nintegration/*::test_long_\n")
    env = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    env |= {"PYTHONPATH": str(Path(__file__).parents[1]), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-v", "-p", "xdist.plugin", "-p", "support.selection", *arguments]
    return subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("arguments", "outcomes"),
    [
        ([], QUICK),
        (["--rest"], INTEGRATION | INTEROP),
        (["--all"], QUICK | INTEGRATION | INTEROP | RELEASE),
        (["tests"], QUICK | INTEGRATION | INTEROP | RELEASE),
        (["--stage", "quick"], QUICK),
        (["--stage", "integration"], INTEGRATION),
        (["--stage", "interop"], INTEROP),
        (["--stage", "release"], RELEASE),
    ],
)
def test_each_test_is_in_exactly_one_set(tmp_path, arguments, outcomes):
    done = run_pytest(tmp_path, FILES, *arguments)
    results = dict(re.findall(r"::test_(\w+) (PASSED|FAILED)", done.stdout))
    assert results == outcomes, done.stdout + done.stderr
    assert "longest" not in list(results)[1:]


def test_a_unit_test_with_a_mark_from_another_file_fails_the_quick_set(tmp_path):
    files = {
        "unit/marks.py": "later = pytest.mark.slow",
        "unit/test_hidden.py": "from marks import later\n@later\ndef test_hidden(): pass",
    }
    done = run_pytest(tmp_path, files)
    assert done.returncode == pytest.ExitCode.USAGE_ERROR
    assert "test_hidden.py" in done.stderr


def test_every_second_worker_starts_with_interop(tmp_path):
    tests = "".join(f"def test_{number}(): pass\n" for number in range(3))
    files = {f"{stage}/test_{stage}_{number}.py": tests for stage in ("integration", "interop") for number in range(2)}
    options = "--rest", "-n2", "--dist=loadgroup", "--no-loadscope-reorder", f"--basetemp={tmp_path / 'temp'}"
    done = run_pytest(tmp_path, files, *options)
    assert "12 passed" in done.stdout, done.stdout + done.stderr
    stages = re.findall(r"\[(gw\d)\] .* PASSED tests/(\w+)/", done.stdout)
    assert dict(reversed(stages)) == {"gw0": "interop", "gw1": "integration"}
