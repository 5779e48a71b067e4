"""Reads input files within fixed limits: text encodings, archives, strict JSON, JSON logs, TOML and the files of caches."""
