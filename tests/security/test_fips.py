"""Cryptography that a system in FIPS mode refuses is not used: FIPS 140-3 IG, SP 800-140C."""

import ast
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[2]
SOURCES = ("common", "daemon", "client/muster", "client/muster_check")
DIGESTS = {"sha256", "sha512"}
# Elliptic curves of SP 800-186, ECDSA with SHA-256, and how keys and certificates are written.
FROM_CRYPTOGRAPHY = {
    "cryptography.x509",
    # Jobs: ECDH (SP 800-56A), HKDF (SP 800-56C) and AES-GCM with random nonces (SP 800-38D).
    "cryptography.hazmat.primitives.kdf.hkdf.HKDF",
    "cryptography.hazmat.primitives.ciphers.aead.AESGCM",
    "cryptography.exceptions.InvalidTag",
    # pcsd's key is RSA, and signs with PKCS #1 v1.5 and SHA-256 (FIPS 186-5).
    *(f"cryptography.hazmat.primitives.asymmetric.{name}" for name in ("ec", "padding", "rsa")),
    *(f"cryptography.hazmat.primitives.{name}" for name in ("hashes", "serialization")),
    *(f"cryptography.exceptions.{name}" for name in ("InvalidSignature", "UnsupportedAlgorithm")),
    *(f"cryptography.x509.oid.{name}" for name in ("ExtendedKeyUsageOID", "NameOID")),
    "cryptography.hazmat.primitives.hashes.SHA256",
    *(
        f"cryptography.hazmat.primitives.asymmetric.ec.{name}"
        for name in (
            *("SECP256R1", "EllipticCurvePrivateKey", "EllipticCurvePublicKey"),
            *("derive_private_key", "generate_private_key"),
        )
    ),
    *(
        f"cryptography.hazmat.primitives.serialization.{name}"
        for name in ("Encoding", "NoEncryption", "PrivateFormat", "PublicFormat")
    ),
}


def _nodes() -> Iterator[ast.AST]:
    for source in SOURCES:
        for file in (ROOT / source).rglob("*.py"):
            yield from ast.walk(ast.parse(file.read_text(encoding="utf-8")))


def _digests() -> Iterator[str]:
    """Yield the name of each hash: `hashlib.NAME()`, and the last argument of `hmac.digest`.

    S3 compares uploads by MD5; Python allows that in FIPS mode if the call says what it is for.
    """
    for node in _nodes():
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute):
            match ast.unparse(node.func.value):
                case "hashlib" if node.func.attr == "pbkdf2_hmac":  # SP 800-132
                    yield str(ast.literal_eval(node.args[0]))
                case "hashlib" if "usedforsecurity=False" not in ast.unparse(node):
                    yield node.func.attr
                case "hmac" if node.func.attr != "compare_digest":
                    yield str(ast.literal_eval(node.args[-1]))


def _imports() -> Iterator[str]:
    for node in _nodes():
        if isinstance(node, ast.ImportFrom) and str(node.module).startswith("cryptography"):
            yield from (f"{node.module}.{each.name}" for each in node.names)
        elif isinstance(node, ast.Import):
            yield from (each.name for each in node.names if each.name.startswith("cryptography"))


def test_every_hash_is_approved() -> None:
    assert set(_digests()) == DIGESTS


def test_every_part_of_cryptography_is_approved() -> None:
    assert set(_imports()) <= FROM_CRYPTOGRAPHY
