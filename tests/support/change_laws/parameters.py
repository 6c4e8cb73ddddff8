"""The engines and seeds of a run."""

import os

import pytest


def choose_engines(metafunc, apache_group):
    """Let a test run on logctl's nodes, or with `--engine apache` on Apache Kafka, in an xdist group of that name."""
    if "engine" in metafunc.fixturenames:
        apache = pytest.param("apache", marks=[pytest.mark.java, pytest.mark.xdist_group(apache_group)])
        engines = {"logctl": ["logctl"], "apache": [apache], "both": ["logctl", apache]}
        default = "both" if metafunc.definition.get_closest_marker("on_both") else "logctl"
        metafunc.parametrize("engine", engines[metafunc.config.getoption("--engine") or default], scope="module")


def seeds(default="1-20"):
    first, _, last = os.environ.get("LOGCTL_CHANGE_SEEDS", default).partition("-")
    return range(int(first), int(last or first) + 1)
