"""Charts over time: what they show, their marks, their keys, and how they are drawn."""
