"""Connections to brokers: dialling, logins, requests in flight, and the check of what has answered."""
