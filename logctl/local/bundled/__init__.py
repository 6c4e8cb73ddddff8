"""logctl's own broker as an engine: the settings, the process and the temporary data of its nodes."""
