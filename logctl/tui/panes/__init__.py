"""The panes that show the selected group, topic or broker."""
