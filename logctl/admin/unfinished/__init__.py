"""Work that a process has left unfinished: its temporary settings, its author, and its closing."""
