"""`logctl playbook rehearse`: a temporary copy of a cluster on this machine, and a playbook run on that copy."""
