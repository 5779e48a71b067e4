"""The IR interpreter, which defines the semantics of each node in terms of Python values."""
