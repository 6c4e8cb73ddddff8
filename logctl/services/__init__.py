"""The services around the log. Each folder is one service, with its model, its server and its administration."""
