"""Results of checks and proofs as immutable data. Reports are rendered from these classes alone."""
