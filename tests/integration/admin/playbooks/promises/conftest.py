"""Each test runs on both engines. `@pytest.mark.clusters("logctl")` restricts a test to one engine."""

from contextlib import ExitStack

import pytest
from support.clusters.engines import ENGINES
from support.fixtures.playbooks import KILLED_BY_ANOTHER
from support.untidy.contents import untidy_cluster


@pytest.hookimpl(tryfirst=True)
def pytest_itemcollected(item):
    item.add_marker(pytest.mark.timeout(900))
    item.add_marker(pytest.mark.filterwarnings(KILLED_BY_ANOTHER))
    if "untidy" in item.fixturenames:
        item.add_marker(pytest.mark.xdist_group(f"untidy-{item.callspec.params['engine']}"))


def pytest_generate_tests(metafunc):
    if "engine" in metafunc.fixturenames:
        mark = metafunc.definition.get_closest_marker("clusters")
        metafunc.parametrize("engine", mark.args if mark else ENGINES, ids="on_{}".format)


@pytest.fixture(scope="package")
def shared_clusters():
    with ExitStack() as cleanup:
        yield {}, cleanup


@pytest.fixture
def untidy(engine, shared_clusters, tmp_path_factory):
    """The shared cluster. Leave its three brokers running and its contents in place, and delete your own topics."""
    clusters, cleanup = shared_clusters
    if engine not in clusters:
        clusters[engine] = cleanup.enter_context(untidy_cluster(engine, tmp_path_factory.mktemp("untidy")))
    clusters[engine].await_in_sync()
    return clusters[engine]


@pytest.fixture
def new_untidy(engine, tmp_path):
    """Starts clusters for this test alone, in one home: `new_untidy()`, `new_untidy("standby", filled=False)`."""
    with ExitStack() as cleanup:
        yield lambda *name, **options: cleanup.enter_context(untidy_cluster(engine, tmp_path, *name, **options))
