"""Parts of the screen: the table with its columns and filter, bars, and the prompt."""
