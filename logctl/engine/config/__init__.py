"""Settings of a node: the catalogue, config files, validation, and changes at run time."""
