"""What follows from a plan: who loses access, what is deleted, what stops accepting writes.

Consequences are computed from the plan's states and steps and from the present cluster, never from the command. So a
shell command, a form, a playbook step, a state file and an undo get the same ones. Each `ResourceKind` lists the
functions that assess its changes, and `estimates.py` calls them. This package has the functions that read across
several folders; the others are in `consequences.py` of their own folder.
"""
