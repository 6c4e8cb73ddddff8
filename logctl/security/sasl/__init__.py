"""SASL logins: the side of the client and of the server, a file for each mechanism."""
