"""Searches whose states are divided into parts, which lie on disk or in other processes.

    NativeSearch          one search in memory
    DiskSearch            the same search, set aside and taken up again: `disk_search`
      Turns               which parts are in memory, and what becomes of them: `turns`
        Divided           the functions of the C runtime for such a search: `divided`
        PartFiles         states and parcels in files: `part_files`
        ParcelFilter      which stored states a turn needs: `parcel_filter`
        Checkpoint        what a folder says of its search: `checkpoint`
        CheckpointWriter  brings it to the disk while the search goes on: `checkpoint_writer`

A level is expanded everywhere before the next one begins.  So counts, verdicts and traces do not depend on the number of
parts, nor on where a search was interrupted.
"""
