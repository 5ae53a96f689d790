"""Signatures from root on one node to root on another, before the two share a secret.

pcsd's private key is readable by root alone, and pcsd shows its certificate to any client.
`cryptography` is imported late: few requests need it.
"""

import ssl
from pathlib import Path

from muster_common.errors import HelperError
from muster_common.messages.cluster.spreading import PCSD_KEY_UNUSABLE, PCSD_UNREACHABLE
from muster_helper.system.pcsd import PORT

_TIMEOUT = 10.0  # seconds
# The data that a TLS server signs begins with at most 32 client-chosen bytes; this prefix is
# longer.
_PURPOSE = b"muster: the spec of a cluster, for a node that joins it, version 1\n"


def certificate(address: str, port: int = PORT) -> str:
    """Return the certificate (PEM) whose key the pcsd at an address has. Raises HelperError.

    No authority has signed it: the address is what identifies the node. Nothing is sent.
    """
    try:
        return ssl.get_server_certificate((address, port), timeout=_TIMEOUT)
    except OSError as error:
        problem = PCSD_UNREACHABLE(address=address, why=error.strerror or error)
        raise HelperError(problem, refused=False) from error


def sign(key_file: Path, message: bytes) -> bytes:
    """Return the signature of a message. Raises HelperError."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa

    try:
        key = serialization.load_pem_private_key(key_file.read_bytes(), None)
    except (OSError, ValueError, TypeError, UnsupportedAlgorithm) as error:
        why = getattr(error, "strerror", None) or "it is no unencrypted private key"
        raise HelperError(PCSD_KEY_UNUSABLE(path=key_file, why=why), refused=False) from None
    if isinstance(key, rsa.RSAPrivateKey):
        return key.sign(_PURPOSE + message, padding.PKCS1v15(), hashes.SHA256())
    if isinstance(key, ec.EllipticCurvePrivateKey):
        return key.sign(_PURPOSE + message, ec.ECDSA(hashes.SHA256()))
    problem = PCSD_KEY_UNUSABLE(path=key_file, why="it is neither an RSA nor an ECDSA key")
    raise HelperError(problem, refused=False)


def has_signed(certificate_pem: str, message: bytes, signature: bytes) -> bool:
    """Return True if the signature verifies against the certificate's key."""
    from cryptography import x509
    from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa

    try:
        key = x509.load_pem_x509_certificate(certificate_pem.encode()).public_key()
        if isinstance(key, rsa.RSAPublicKey):
            key.verify(signature, _PURPOSE + message, padding.PKCS1v15(), hashes.SHA256())
        elif isinstance(key, ec.EllipticCurvePublicKey):
            key.verify(signature, _PURPOSE + message, ec.ECDSA(hashes.SHA256()))
        else:
            return False
    except (InvalidSignature, ValueError, UnsupportedAlgorithm):
        return False
    return True
