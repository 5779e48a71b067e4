"""Banks with separate processes and databases, and transfers that happen at both ends or not at all."""
