"""Temporary clusters to try things on: the dashboard's demo, and the rehearsal of a playbook."""
