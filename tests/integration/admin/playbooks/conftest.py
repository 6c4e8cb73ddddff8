from support.fixtures.playbooks import ground, kafka, name, shell

__all__ = ["ground", "kafka", "name", "shell"]
