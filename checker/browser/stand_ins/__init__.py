"""Small replacements for packages that a browser lacks or loads slowly, used by the static site.

Each file is packed under its own name, as if it were the package, and has what Quorate uses of that package and no more.
"""
