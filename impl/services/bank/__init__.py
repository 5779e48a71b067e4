"""Banks with separate processes and databases, and atomic transfers between them."""
