"""The applications that run on top of the protocols."""
