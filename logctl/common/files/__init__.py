"""Files that users bring, read in one way for the engine and the administration suite."""
