"""What differs between Linux, macOS and Windows, one subject a module. Callers use one spelling for all three."""
