"""The HTTP interface for clients: the server, and the parts that all services share."""
