"""Keys and values in the formats of streams and tables: from bytes to typed rows, and back."""
