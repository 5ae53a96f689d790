"""This node's TLS contexts, derived from the token; no key is ever written to disk.

TLS 1.3 only, with certificates required on both sides; only the cluster's own authorities are
trusted.
"""

import os
import ssl
from asyncio import sslproto
from collections.abc import Callable
from dataclasses import dataclass, field

from muster_common.errors import PeerError
from muster_common.messages.peers import CERTIFICATE_NOT_LOADED, TOKEN_UNKNOWN
from musterd.security.cluster_token import UNKNOWN_AUTHORITY, Token, Tokens, token_name
from musterd.security.issue_in_child import mint


@dataclass(frozen=True)
class Credentials:
    """This node's identity, and the TLS contexts for mutual authentication with peers."""

    cluster: str
    own_id: str
    authority: str  # the issuing authority's name; it holds its key's id, and no secret
    issuer: Token = field(repr=False)
    tokens: tuple[str, ...]  # names of the tokens with trusted authorities, the issuer first
    server: ssl.SSLContext = field(repr=False)
    client: ssl.SSLContext = field(repr=False)


class Tls:
    """Holds this node's credentials from the moment the token is known.

    Args:
        judged: called after each handshake on the listening side, with the error if it failed
            (asyncio drops it), in the context of that connection.
        doubted: called when a handshake failed, on either side, because one node does not know the
            other's authority: the token may have been changed.
    """

    def __init__(
        self,
        judged: Callable[[ssl.SSLError | None], None] = lambda _error: None,
        doubted: Callable[[], None] = lambda: None,
    ) -> None:
        self._judged = judged
        self._doubted = doubted
        self._trusted: tuple[Token, ...] = ()
        self._made_of: tuple[object, ...] = ()
        self._credentials: Credentials | None = None

    def hear(self, tokens: Tokens) -> None:
        """From the next `load` on, also trust the other tokens that the secret lists."""
        self._trusted = tokens.trust

    async def load(
        self, token: Token, cluster: str, own_id: str, now: float
    ) -> tuple[Credentials, bool]:
        """Create credentials, reusing the contexts unless one of their inputs has changed.

        Args:
            token: the one that issues.
            cluster: the cluster's name.
            own_id: this node's instance id.
            now: seconds since 1970.

        Returns:
            The credentials, and whether they are new, so that a listener must be opened with them.

        Raises:
            PeerError: the certificate cannot be issued.
        """
        trusted = dict.fromkeys((token, *self._trusted))
        made_of = (tuple(trusted), cluster, own_id)
        if self._credentials is not None and made_of == self._made_of:
            return self._credentials, False
        minted = await mint(token, trusted, cluster, own_id, now)
        server = _context(ssl.PROTOCOL_TLS_SERVER)
        server.sslobject_class = _reporting(self._judged, self._doubted)
        # A resumed session would outlive a token rotation.
        server.num_tickets = 0
        client = _context(ssl.PROTOCOL_TLS_CLIENT)
        client.sslobject_class = _reporting(lambda _error: None, self._doubted)
        client.check_hostname = True
        client.hostname_checks_common_name = False
        for context in (server, client):
            context.load_verify_locations(cadata=minted.authorities)
            _present(context, minted.leaf)
        self._made_of = made_of
        names = tuple(map(token_name, trusted))
        self._credentials = Credentials(
            cluster, own_id, minted.authority, token, names, server, client
        )
        return self._credentials, True

    async def renew(self, now: float) -> None:
        """Issue a leaf with a new key; all listeners use it from the next handshake.

        Args:
            now: seconds since 1970.

        Raises:
            PeerError: it cannot be issued; the old one stays in use.
        """
        mine = self.credentials()
        minted = await mint(mine.issuer, (mine.issuer,), mine.cluster, mine.own_id, now)
        try:
            for context in (mine.server, mine.client):
                _present(context, minted.leaf)
        except OSError as error:  # such as running out of descriptors
            why = error.strerror or error
            raise PeerError(CERTIFICATE_NOT_LOADED(why=why), rejected=False) from error

    def credentials(self) -> Credentials:
        """Return the credentials. Raises PeerError while the token is not known yet."""
        if self._credentials is None:
            raise PeerError(TOKEN_UNKNOWN(), rejected=False)
        return self._credentials


def shrink_buffers() -> None:
    """Have each TLS connection read into 16 KiB instead of asyncio's 256.

    A member keeps two connections for each other one, and a hello has a few KiB.
    """
    sslproto.SSLProtocol.max_size = 16 * 1024


def _context(protocol: int) -> ssl.SSLContext:
    context = ssl.SSLContext(protocol)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.maximum_version = ssl.TLSVersion.TLSv1_3
    context.verify_mode = ssl.CERT_REQUIRED
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    return context


def _present(context: ssl.SSLContext, leaf: str) -> None:
    """Load a leaf for handshakes; `load_cert_chain` accepts only a path."""
    descriptor = os.memfd_create("leaf", os.MFD_CLOEXEC)
    with os.fdopen(descriptor, "w", encoding="ascii") as file:
        file.write(leaf)
        file.flush()
        context.load_cert_chain(f"/proc/self/fd/{descriptor}")


def _reporting(
    judged: Callable[[ssl.SSLError | None], None], doubted: Callable[[], None]
) -> type[ssl.SSLObject]:
    class ReportingObject(ssl.SSLObject):
        """An SSLObject that reports the result of its handshake (SSLContext.sslobject_class)."""

        def do_handshake(self) -> None:
            try:
                super().do_handshake()
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
                raise  # not finished yet
            except ssl.SSLError as error:
                judged(error)
                if _strangers(error):
                    doubted()
                raise
            judged(None)

    return ReportingObject


def _strangers(error: ssl.SSLError) -> bool:
    """Return True if one node trusts no authority that signed the other's certificate."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return error.verify_code in UNKNOWN_AUTHORITY
    return error.reason == "TLSV1_ALERT_UNKNOWN_CA"
