"""Screens that open over a view: questions, changes and long texts."""
