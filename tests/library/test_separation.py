"""Two versions of a spec are loaded side by side, under different module names."""

import sys
from types import ModuleType

from checker.lang.owners import is_user_function
from checker.library.separation import rename_module


def test_renaming_leaves_shared_methods_alone(monkeypatch):
    module = ModuleType("before_renaming")
    monkeypatch.setitem(sys.modules, "after_renaming", module)
    exec("import attrs\n@attrs.frozen\nclass Vote:\n    def count(self): ...", vars(module))
    rename_module(module, "after_renaming", [])
    assert module.Vote.__module__ == module.Vote.count.__module__ == "after_renaming"
    assert not is_user_function(module.Vote.__ne__)
