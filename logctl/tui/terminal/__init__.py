"""The terminal below Textual: the first frame, the driver, and keys typed ahead."""
