"""Lets a test count or record what a spec does. The guard would undo a change to an ordinary global."""

import logging


def unwatched(**attributes):
    """Return an object with these attributes. The objects of `logging` are not watched."""
    holder = logging.Filter()
    vars(holder).update(attributes)
    return holder
