"""Lays out lines and tables. No I/O: time and size of the terminal are arguments."""

from collections.abc import Callable, Iterator, Sequence

from muster.display.humanize import ago, parse

GAP = "  "
LABEL = 11  # columns of the labels at the left edge
SHORTEST = 9  # minimum columns of a truncated cell
CUT = ".."  # marks omitted text

GOOD, BAD, ODD, FAINT, STRONG = "32", "31", "33", "2", "1"  # SGR parameters (ECMA-48, 8.3.117)
PLAIN = "0"

Cell = tuple[str, str]  # text, SGR parameter ("" for plain)


class Column:
    """One column of a table, and how it may shrink when the table is too wide.

    Args:
        name: its heading.
        cells: its body.
        brief: returns a shorter form of a cell's text.
        drop: columns with the lowest number are dropped first; 0: never.
        least: for prose: terminal columns to keep before other columns are dropped; 0: full width.
    """

    def __init__(
        self,
        name: str,
        cells: Sequence[Cell],
        *,
        brief: Callable[[str], str] | None = None,
        drop: int = 0,
        least: int = 0,
    ) -> None:
        self.name = name
        self.cells = list(cells)
        self.brief = brief
        self.drop = drop
        self.least = least

    @property
    def width(self) -> int:
        """Terminal columns of the untruncated text."""
        return max(len(words) for words, _ in [(self.name, ""), *self.cells])

    @property
    def needs(self) -> int:
        """Terminal columns that it should be allocated."""
        return min(self.width, max(self.least, len(self.name))) if self.least else self.width

    def shorten(self) -> None:
        """Use the short forms, unless two different cells would become the same."""
        if self.brief is None:
            return
        short = [self.brief(words) for words, _ in self.cells]
        if len(set(short)) == len({words for words, _ in self.cells}):
            self.cells = [
                (words, paint) for words, (_, paint) in zip(short, self.cells, strict=True)
            ]

    def cut(self, width: int) -> list[Cell]:
        """Return the cells truncated to `width`, keeping them distinct if possible."""
        texts = [words for words, _ in self.cells]
        shown = texts
        for way in (_head,) if self.least else (_ends, _tail, _head):
            shown = [way(words, width) for words in texts]
            if len(set(shown)) == len(set(texts)):
                break
        return [(words, paint) for words, (_, paint) in zip(shown, self.cells, strict=True)]


def printable(words: str) -> str:
    """Return a text without control characters, except line breaks and our own colours.

    Much of the output originates from other nodes, agents, AWS and spec authors.
    """
    if words.isprintable():
        return words
    first, *others = words.split("\x1b[")
    pieces = [first]
    for other in others:
        paint, end, rest = other.partition("m")
        ours = end and paint in {PLAIN, GOOD, BAD, ODD, FAINT, STRONG}
        pieces += [f"\x1b[{paint}m", rest] if ours else ["", other]
    pieces[::2] = [
        "".join(c for c in piece if c.isprintable() or c == "\n") for piece in pieces[::2]
    ]
    return "".join(pieces)


def _head(words: str, width: int) -> str:
    return words if len(words) <= width else words[: width - len(CUT)] + CUT


def _ends(words: str, width: int) -> str:
    if len(words) <= width:
        return words
    head = (width - len(CUT)) // 2
    return words[:head] + CUT + words[head + len(CUT) - width :]


def _tail(words: str, width: int) -> str:
    return words if len(words) <= width else CUT + words[len(CUT) - width :]


def host(name: str) -> str:
    """Return a host name without its domain."""
    return name.partition(".")[0]


def common_start(texts: Sequence[str]) -> str:
    """Return the common prefix of several different texts, "" if there are fewer than two."""
    first, last = min(texts, default=""), max(texts, default="")
    same = 0
    while same < len(first) and first[same] == last[same]:
        same += 1
    return first[:same] if first != last else ""


class Screen:
    """Collects lines for a terminal or a pipe.

    Args:
        now: seconds since 1970, for ages.
        colour: use colours.
        width: columns of a line; 0: no limit (pipes, files).
        height: number of lines; 0: no limit.
    """

    def __init__(
        self, now: float, *, colour: bool = False, width: int = 0, height: int = 0
    ) -> None:
        self.now = now
        self.lines: list[str] = []
        self.width = width
        self.height = height
        self._colour = colour

    def empty(self) -> "Screen":
        """Return an empty screen with the same settings."""
        return Screen(self.now, colour=self._colour, width=self.width, height=self.height)

    def paint(self, words: str, paint: str) -> str:
        """Return `words` in a colour, if colours are used."""
        return f"\x1b[{paint}m{words}\x1b[{PLAIN}m" if self._colour and paint and words else words

    def ago(self, stamp: str, *, short: bool = False) -> str:
        """Return the age of an RFC 3339 time in words."""
        return ago(stamp, self.now, short=short)

    def older(self, stamp: str, seconds: float) -> bool:
        """Return True if an RFC 3339 time is more than `seconds` ago."""
        moment = parse(stamp)
        return moment is not None and self.now - moment > seconds

    def line(self, label: str, words: str, paint: str = "", plain: str = "") -> None:
        """Add a labelled line: coloured words, then plain ones; long text is wrapped."""
        first = self.paint(f"{label:<{LABEL}}", STRONG)
        painted = len(words)
        for piece in self.wrap(words + plain, LABEL):
            line = self.paint(piece[:painted], paint) + piece[painted:]
            self.lines.append((first + line).rstrip())
            painted = max(painted - len(piece) - 1, 0)
            first = " " * LABEL

    def heading(self, words: str, detail: str = "") -> None:
        """Begin a section."""
        first = self.paint(f"{words:<{LABEL}}" if detail else words, STRONG)
        self.lines.append("")
        for piece in self.wrap(detail, LABEL):
            self.lines.append((first + piece).rstrip())
            first = " " * LABEL

    def item(self, head: Cell, words: str, follow: str = "") -> None:
        """Add a list item: a coloured word, a sentence, and a second one below it."""
        indent = len(GAP) + len(head[0]) + len(GAP)
        lead = GAP + self.paint(*head) + GAP
        for piece in [*self.wrap(words, indent), *self.wrap(follow, indent)]:
            if piece:
                self.lines.append(lead + piece)
                lead = " " * indent

    def sentence(self, words: str, paint: str = "") -> None:
        """Add a sentence."""
        self.lines += [self.paint(piece, paint) for piece in self.wrap(words, 0)]

    def remark(self, words: str) -> None:
        """Add an indented sentence."""
        for piece in self.wrap(words, len(GAP)):
            self.lines.append(GAP + self.paint(piece, FAINT))

    def table(self, columns: Sequence[Column]) -> dict[str, int]:
        """Add a table; columns shrink where it is too wide (see `Column`).

        Returns:
            The widths of the columns shown, by name.
        """
        kept = list(columns)
        room = self.width - len(GAP) * len(kept)
        if self.width and sum(column.width for column in kept) > room:
            for column in kept:
                column.shorten()
            kept = self._without(kept)
        widths = self._widths(kept)
        cells = [
            [(column.name, FAINT), *column.cut(width)]
            for column, width in zip(kept, widths, strict=True)
        ]
        for row in zip(*cells, strict=True):
            words = [
                self.paint(text.ljust(width), paint)
                for (text, paint), width in zip(row, widths, strict=True)
            ]
            self.lines.append((GAP + GAP.join(words)).rstrip())
        return {column.name: width for column, width in zip(kept, widths, strict=True)}

    def _without(self, columns: list[Column]) -> list[Column]:
        """Drop columns until the others fit."""
        kept = columns
        for column in sorted((c for c in columns if c.drop), key=lambda c: c.drop):
            if sum(c.needs + len(GAP) for c in kept) <= self.width:
                break
            kept = [other for other in kept if other is not column]
        return kept

    def _widths(self, columns: list[Column]) -> list[int]:
        """Return the width of each column: what it needs, then a share of the rest, in order."""
        if not self.width:
            return [column.width for column in columns]
        widths = [column.needs for column in columns]
        left = self.width - sum(widths) - len(GAP) * len(columns)
        for index, column in enumerate(columns):
            more = min(column.width - widths[index], max(left, 0))
            widths[index] += more
            left -= more
        while left < 0 and max(widths) > SHORTEST:
            widths[widths.index(max(widths))] -= 1
            left += 1
        return widths

    def wrap(self, words: str, indent: int) -> list[str]:
        """Return the text in lines that fit; its own line breaks are kept.

        Importing textwrap would take longer than the rest of this module.
        """
        return [piece for line in words.split("\n") for piece in self._broken(line, indent)]

    def _broken(self, words: str, indent: int) -> Iterator[str]:
        room = self.width - indent
        piece = ""
        for word in words.split(" ") if self.width and len(words) > room else [words]:
            if piece and len(piece) + 1 + len(word) > room:
                yield piece
                piece = word
            else:
                piece = f"{piece} {word}" if piece else word
        yield piece
