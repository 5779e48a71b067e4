"""Renders results as text, JSON, ITF, JUnit XML and other formats.

Renderers are pure functions of a result: they do not depend on how it was found, and do no I/O.
"""
