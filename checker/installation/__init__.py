"""How this copy of Quorate is installed: its requirements, and how to run it in another process.

Everything here uses only the standard library, so that it also works when a requirement is missing.
"""
