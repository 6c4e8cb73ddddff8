"""The definitions of streams, tables and queries: their store, and the plans that change them."""
