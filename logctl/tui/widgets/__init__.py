"""Parts of the screen: the table with its columns, bars, and the prompt."""
