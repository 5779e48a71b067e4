"""A cluster keeps its own copy of the spec that it runs. Up to 0.4.0, three proofs imported these base classes."""


class FormerRaftLemmas:
    """Has no lemmas, since `prove` derives them."""


class FormerPaxosLemmas:
    """Has no lemmas, since `prove` derives them."""


class FormerCommitLemmas:
    """Has no lemmas, since `prove` derives them."""
