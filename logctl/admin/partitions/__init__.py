"""The names of partitions in commands and files, and the election of their leaders."""
