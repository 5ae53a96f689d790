"""`make captures`: runs the demo, and draws the output of its failover for the README."""

import re
import subprocess
from html import escape

from muster_lab.client import CHECKOUT, Lab

PICTURE = CHECKOUT / "docs/captures/demo.svg"
COLUMN, ROW, MARGIN = 8.5, 21, 20  # pixels
STYLES = {
    r"^\d": 'fill="#ffffff" font-weight="bold"',
    r"^ +\$": 'fill="#9aa5b1"',
    r"success$|answers again|healthy$": 'fill="#6fdd8b"',
    r"": 'fill="#dfe5ec"',
}


def draw(output: str) -> str:
    """Return the demo's steps 4 and 5 as a picture of a terminal."""
    steps = output[output.index("\n4  ") : output.index("\nLook around")].strip()
    lines = [line for line in steps.splitlines() if "in a browser" not in line]
    width, height = max(map(len, lines)) * COLUMN + 2 * MARGIN, len(lines) * ROW + 2 * MARGIN
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" viewBox="0 0 {width} {height}"'
        ' font-family="Menlo, Consolas, monospace" font-size="14">',
        '<rect width="100%" height="100%" rx="8" fill="#161b22"/>',
    ]
    for row, line in enumerate(lines):
        style = next(style for pattern, style in STYLES.items() if re.search(pattern, line))
        place = f'x="{MARGIN}" y="{MARGIN + 15 + row * ROW}"'
        parts.append(f'<text {place} {style} xml:space="preserve">{escape(line)}</text>')
    return "\n".join([*parts, "</svg>\n"])


if __name__ == "__main__":
    try:
        demo = [CHECKOUT / "tests/lab/demo", "--name", "captures"]
        PICTURE.write_text(draw(subprocess.check_output(demo, text=True)), encoding="utf-8")
    finally:
        Lab("captures").down()
