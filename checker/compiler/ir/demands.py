"""Old import path of `holds_identity`."""

# TEMPORARY
from checker.compiler.ir.typing import holds_identity as holds_identity
