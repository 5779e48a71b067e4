"""Finds and loads specs by name or path, parses their constants, and reads their expected results."""
