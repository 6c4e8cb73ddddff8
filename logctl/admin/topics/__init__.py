"""Topics: their listings, sizes and use, and creating, growing, trimming and deleting them."""
