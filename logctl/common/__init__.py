"""Small modules that every other package may import: errors, units, files, folders, metrics and process logs."""
