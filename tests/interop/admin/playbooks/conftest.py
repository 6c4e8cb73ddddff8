from support.fixtures.playbooks import ground, name, shell

__all__ = ["ground", "name", "shell"]
