"""`check` without the recheck, for the many tests that are about one search."""

from functools import partial

from checker import api

check = partial(api.check, larger_bounds=False)
