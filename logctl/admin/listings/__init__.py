"""Items and columns of listings, units and shared words, for every front end."""
