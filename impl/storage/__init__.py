"""What a node keeps on disk: its database, integrity checks and journal."""
