"""Quotas of users, client ids and addresses, and the clients that are connected."""
