"""Signatures and encryption from root on one node to root on another, without a shared secret.

pcsd's private key is readable by root alone, and pcsd shows its certificate to any client.
`cryptography` is imported late: few requests need it.
"""

import os
import ssl
from pathlib import Path
from typing import TYPE_CHECKING

from muster_common.errors import HelperError
from muster_common.messages.cluster.spreading import PCSD_KEY_UNUSABLE, PCSD_UNREACHABLE
from muster_helper.system.pcsd import PORT

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa

_TIMEOUT = 10.0  # seconds
_NONCE = bytes(12)  # each key encrypts one message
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


def _load(key_file: Path) -> "rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey":
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.asymmetric import ec, rsa

    try:
        key = serialization.load_pem_private_key(key_file.read_bytes(), None)
    except (OSError, ValueError, TypeError, UnsupportedAlgorithm) as error:
        why = getattr(error, "strerror", None) or "it is no unencrypted private key"
        raise HelperError(PCSD_KEY_UNUSABLE(path=key_file, why=why), refused=False) from None
    if isinstance(key, rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey):
        return key
    problem = PCSD_KEY_UNUSABLE(path=key_file, why="it is neither an RSA nor an ECDSA key")
    raise HelperError(problem, refused=False)


def sign(key_file: Path, message: bytes) -> bytes:
    """Return the signature of a message. Raises HelperError."""
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa

    key = _load(key_file)
    if isinstance(key, rsa.RSAPrivateKey):
        return key.sign(_PURPOSE + message, padding.PKCS1v15(), hashes.SHA256())
    return key.sign(_PURPOSE + message, ec.ECDSA(hashes.SHA256()))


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


def encrypt(certificate_pem: str, message: bytes) -> bytes:
    """Return a message that only the certificate's key decrypts. Raises ValueError.

    AES-GCM encrypts it with a new key, which RSA-OAEP or an ephemeral ECDH key conveys.
    """
    from cryptography import x509
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

    key = x509.load_pem_x509_certificate(certificate_pem.encode()).public_key()
    if isinstance(key, rsa.RSAPublicKey):
        secret = os.urandom(32)
        header = key.encrypt(secret, _oaep())
    elif isinstance(key, ec.EllipticCurvePublicKey):
        own = ec.generate_private_key(key.curve)
        secret = own.exchange(ec.ECDH(), key)
        header = own.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
    else:
        raise ValueError("its pcsd has neither an RSA nor an ECDSA key")  # noqa: TRY004
    encrypted = AESGCM(_derive(secret)).encrypt(_NONCE, message, header)
    return len(header).to_bytes(2, "big") + header + encrypted


def decrypt(key_file: Path, packed: bytes) -> bytes:
    """Reverse `encrypt`. Raises HelperError for the key, and ValueError for the message."""
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    key, end = _load(key_file), 2 + int.from_bytes(packed[:2], "big")
    header = packed[2:end]
    if isinstance(key, rsa.RSAPrivateKey):
        secret = key.decrypt(header, _oaep())
    else:
        point = ec.EllipticCurvePublicKey.from_encoded_point(key.curve, header)
        secret = key.exchange(ec.ECDH(), point)
    try:
        return AESGCM(_derive(secret)).decrypt(_NONCE, packed[end:], header)
    except InvalidTag:
        raise ValueError("it was encrypted for another key") from None


def _oaep() -> "padding.OAEP":
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import padding

    return padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), None)


def _derive(secret: bytes) -> bytes:
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.kdf.hkdf import HKDF

    return HKDF(hashes.SHA256(), 32, None, b"muster: cluster files, version 1").derive(secret)
