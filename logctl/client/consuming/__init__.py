"""Reading records: fetching, searching by time, and membership of consumer and share groups."""
