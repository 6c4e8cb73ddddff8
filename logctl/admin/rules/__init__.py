"""A site's rules: protected resources, and conditions on topics."""
