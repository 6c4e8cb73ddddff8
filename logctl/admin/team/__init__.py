"""A team's work: turning sharing on, its rights, and closing or taking over a colleague's unfinished plans."""
