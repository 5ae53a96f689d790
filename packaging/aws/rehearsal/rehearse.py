"""Starts the rehearsal, whose code is in tools/muster_rehearsal. See README.md."""

import sys
from pathlib import Path

if __name__ == "__main__":
    checkout = Path(__file__).resolve().parents[3]
    sys.path[:0] = [str(checkout / folder) for folder in ("tools", "packaging")]
    from muster_rehearsal.main import main

    sys.exit(main())
