"""Each certificate names the digest of the one before it: one that was removed or exchanged leaves a gap."""

from collections.abc import Collection, Iterator, Sequence

from swarmdrill.base.messages import Message, said
from swarmdrill.certify.certificate.document import Certificate


def gaps(found: Sequence[Certificate], digests: Collection[str]) -> Iterator[Message]:
    """Say where a certificate is missing between two that are there.

    Args:
        found: those of one key, the oldest first. Whatever was before the oldest may have been pruned.
        digests: the SHA-256 of each certificate that is there, whoever signed it.
    """
    # Two runs at the same time name the same certificate, so it need not be the one just before.
    pruned = {each.previous for each in found if each.issued == found[0].issued}
    for each in found:
        if each.previous and each.previous not in digests and each.previous not in pruned:
            yield said(
                "the certificate issued on {issued} refers to a predecessor that was removed or replaced (SHA-256 "
                "{digest})",
                issued=f"{each.issued:%Y-%m-%d %H:%M}",
                digest=each.previous,
            )
