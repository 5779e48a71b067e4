"""pycrdt 0.14.13, the Python bindings of Yrs. The library does no I/O, so the adapter is its application."""

from importlib.metadata import version
from string import ascii_lowercase

from pycrdt import Doc, Text
from quorate import Adapter


class SharedText(Adapter):
    """One replica of a text. It broadcasts each edit, and a timer asks the peers for the edits that it lacks."""

    name = f"pycrdt {version('pycrdt')}"
    network = "unordered"
    duplicating = True
    family = "crdt"
    restarts = False
    fakes = ("transport", "client ids")

    def boot(self):
        self.doc = Doc(client_id=self.me + 1)
        self.text = self.doc.get("text", type=Text)
        self.history = []  # the id and the bytes of every update that was made or applied here

    def operations(self):
        return ["append", "prepend", "delete"] if len(self.text) else ["append"]

    def request(self, id, operation, value):
        subscription = self.doc.observe(lambda event: self.history.append((id, event.update.hex())))
        if operation == "delete":
            del self.text[0]
        else:
            self.text.insert(len(self.text) if operation == "append" else 0, ascii_lowercase[(id - 1) % 26])
        self.doc.unobserve(subscription)
        for peer in self.peers:
            self._send_update(peer, *self.history[-1])

    def _send_update(self, peer, id, update):
        self.send(peer, {"type": "update", "id": id, "bytes": update})

    def timers(self):
        return ["anti-entropy"]

    def timeout(self, timer):
        for peer in self.peers:
            self.send(peer, {"type": "digest", "seen": sorted(dict(self.history))})

    def receive(self, sender, message):
        if message["type"] == "update":
            self.history.append((message["id"], message["bytes"]))
            self.doc.apply_update(bytes.fromhex(message["bytes"]))
            return
        # `Doc.get_update` leaves out updates that wait for earlier ones, so its receiver could not list `seen`.
        for id, update in dict(self.history).items():
            if id not in message["seen"]:
                self._send_update(sender, id, update)

    def view(self):
        return {"value": str(self.text), "seen": sorted(dict(self.history))}

    def fingerprint(self):
        return tuple(self.history)  # a document does not show its waiting updates
