"""A running node takes over new certificates from its folder, and a new list of authorities.

The rule it keeps: the node goes on with what it has until the new files fit together and belong to it.  They may be
copied one after the other.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from datetime import datetime
from pathlib import Path
from typing import Any

from impl.cluster import certificates
from impl.cluster.files import stamp
from impl.monitoring.logs import Log, News
from impl.network.tls import Security

Stamps = tuple[tuple[int, ...], ...]


class Renewal:
    """The certificate of a node, and the authorities that it trusts.

    `serve` makes the server for clients show the new certificate.  `connect_again` closes all connections to other nodes
    and opens new ones.
    """

    def __init__(
        self,
        authority: Path,
        stem: Path,
        secure: Security,
        serve: Callable[[], None],
        connect_again: Callable[[], Coroutine[Any, Any, None]],
        log: Log,
    ) -> None:
        self._authority = authority
        self._stem = stem
        self._secure = secure
        self._serve = serve
        self._connect_again = connect_again
        self._log = log
        self._news = News()
        self._seen = self._before = self._stamps()
        self._trusts = certificates.trusted(authority)

    @property
    def ends(self) -> datetime | None:
        """When the certificate that the node shows expires."""
        return self._secure.mine.ends if self._secure.mine else None

    def _stamps(self) -> Stamps:
        """By these a change of the files is noticed."""
        files = (self._authority, self._stem.with_suffix(".pem"), self._stem.with_suffix(".key"))
        return tuple(map(stamp, files))

    async def look(self) -> None:
        """Take over the files if they have changed, and not since the last look."""
        now = self._stamps()
        rests, self._before = now == self._before, now
        if now == self._seen or not rests:
            return
        try:
            if why := certificates.objection(self._authority, self._stem):
                raise ValueError(why)
            secure = certificates.security(self._authority, self._stem)
            trusts = certificates.trusted(self._authority)
            self._serve()
        except Exception as error:  # whatever is in these files, the node runs on
            if self._news.is_news("", str(error)):
                self._log("new certificates cannot be used", level="warning", why=str(error))
            return
        withdrawn, self._seen, self._trusts = self._trusts - trusts, now, trusts
        self._news.changes("")
        self._secure.become(secure)
        assert secure.mine is not None
        self._log("takes over certificates", until=f"{secure.mine.ends:%Y-%m-%d}", authorities=len(trusts))
        if withdrawn:  # connections may rest on certificates of an authority that counts no more
            await self._connect_again()
