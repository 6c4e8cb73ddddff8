"""The nodes of this machine: their data folders, processes, addresses and start options."""
