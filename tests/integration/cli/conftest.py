from support.fixtures.backup_site import backup_site
from support.fixtures.cli import bootstrap, engine, folder, logctl, name, nodes, pytest_generate_tests, topic

__all__ = ["backup_site", "bootstrap", "engine", "folder", "logctl", "name", "nodes", "pytest_generate_tests", "topic"]
