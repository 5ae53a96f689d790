"""The entry point of musterd."""

import argparse
import gc
import mimetypes
import sys

from muster_common.errors import MusterError


def main() -> int:
    """Run musterd; return its exit code."""
    parser = argparse.ArgumentParser(
        prog="musterd",
        description="Founds and keeps one Pacemaker cluster of this node and its peers."
        " Started by systemd: `systemctl start musterd`.",
    )
    parser.add_argument("--debug", action="store_true", help="log details too")
    parser.add_argument("--version", action="store_true", help="print the version and exit")
    parser.add_argument("--probe-tokens", action="store_true", help="used by muster token rotate")
    options = parser.parse_args()
    if options.version:
        from importlib.metadata import version  # lazy import: only for the version

        print(f"musterd {version('muster')}")
        return 0
    if options.probe_tokens:
        from musterd.interfaces.peer_protocol import PORT
        from musterd.security import token_probe

        try:
            token_probe.main(PORT)
        except MusterError as error:
            sys.exit(f"musterd: {error.sentence}")
        return 0
    mimetypes.knownfiles.clear()  # aiohttp would read them all to guess MIME types
    from musterd import logging_setup  # only now: it loads the libraries
    from musterd.adapters.node import systemd
    from musterd.app import run

    # Python collects the oldest generation only when it has grown by a quarter. While that includes
    # the modules, closed connections and failed calls stay in memory for hours.
    gc.freeze()
    gc.collect()
    gc.set_threshold(700, 3, 3)  # few objects remain to scan, and failed calls hold large buffers
    logging_setup.configure(debug=options.debug, send=systemd.journal() or logging_setup.to_stderr)
    try:
        run()
    except MusterError as error:
        sys.stderr.write(f"musterd: {error.sentence}; {error.fix}\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
