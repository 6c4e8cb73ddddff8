"""Admin requests, a file for each noun: each request is built once, and gives a result or an error for each item."""
