"""Notifications of `cluster health --notify`: what to send, the text, and the delivery through Apprise."""
