"""Signs files with a new OpenPGP key, as AWS signs the Systems Manager agent with its own."""

import subprocess
from pathlib import Path


class Signer:
    """A key in a new directory."""

    def __init__(self, home: Path) -> None:
        self._home = home
        home.mkdir(mode=0o700)
        self._gpg("--passphrase=", "--quick-generate-key", "muster tests", "ed25519", "sign")

    def public_key(self) -> str:
        return self._gpg("--armor", "--export")

    def sign(self, file: Path) -> None:
        """Write FILE.sig."""
        self._gpg("--yes", "--detach-sign", str(file))

    def _gpg(self, *words: str) -> str:
        home = f"--homedir={self._home}"
        try:
            command = ["gpg", home, "--batch", *words]
            return subprocess.run(command, check=True, capture_output=True, text=True).stdout
        finally:
            subprocess.run(["gpgconf", home, "--kill", "gpg-agent"], check=True)
