"""`PostgresServer`: a service whose statements a private PostgreSQL computes, for unmodified drivers.

    driver ──► gateway ──► session ──►│──► service ──► database ──► server
       in the guest of a process      │            in the checker

`wire` has the protocol, `sql` what the text of a statement says, `contents` the rows, and `display` the words of a trace.
`limits`, `pools` and `loaders` warn of what the search leaves out.

A process can open no other connection or file, not even in native code, because the kernel's limit on open files
forbids it. `tests/engine/servers/postgres` has the verdicts of Hermitage (https://github.com/ept/hermitage), and
compares the search with real threads on random workloads.
"""
