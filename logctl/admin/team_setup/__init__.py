"""Turns the shared journal on and off, and knows the rights of its users."""
