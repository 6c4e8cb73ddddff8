"""The broker: a deterministic core (log, quorum, controller, broker), and the process and server around that core."""
