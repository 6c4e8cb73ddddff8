"""The controller's decisions: a request and the metadata image give records, and records give the next image."""
