"""Services that only map HTTP requests to the commands of a checked node protocol."""
