from support.fixtures.cli import bootstrap, engine, folder, logctl, name, nodes, pytest_generate_tests, topic

__all__ = ["bootstrap", "engine", "folder", "logctl", "name", "nodes", "pytest_generate_tests", "topic"]
