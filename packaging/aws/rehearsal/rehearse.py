"""Starts the rehearsal, whose code is in tools/muster_rehearsal. See README.md."""

import sys
from pathlib import Path

if __name__ == "__main__":
    sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tools"))
    from muster_rehearsal.main import main

    sys.exit(main())
