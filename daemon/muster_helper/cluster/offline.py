"""Runs pcs commands on a CIB in a file.

Each call of pcs parses and validates the whole file, so a long list takes quadratic time. There,
pcs runs only for the first command of each kind, and a `Stencil` repeats the effect for the others.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from pathlib import Path
from xml.etree import ElementTree

from muster_common.errors import HelperError
from muster_common.messages.cluster.running import PCS_REFUSED
from muster_common.pacemaker import live
from muster_helper.cluster import cib, stencil
from muster_helper.cluster.cib_index import Index
from muster_helper.system.node import Host

MANY = 50  # commands; pcs runs each command of a shorter list
TIMEOUT = 90.0  # seconds each; typically 0.1, more if an agent is slow

Arguments = Sequence[str]


class PcsRefusedError(HelperError):
    """pcs rejected a command; `output` is its own error text."""

    def __init__(self, words: Arguments, output: str) -> None:
        command = " ".join(("pcs", *words[:4]))
        super().__init__(PCS_REFUSED(command=command).because(output), refused=False)
        self.command, self.output = command, output


def run(
    host: Host, file: Path, commands: Sequence[Arguments], before: Callable[[Arguments], None]
) -> None:
    """Change the file as `pcs -f FILE` would with each command.

    Args:
        host: the node.
        file: the CIB.
        commands: the arguments of each.
        before: is called before each real call of pcs, and may raise to abort.

    Raises:
        PcsRefusedError: pcs refused a command.
    """

    def pcs(words: Arguments) -> None:
        before(words)
        ran = host.run(["pcs", "-f", str(file), *words], timeout=TIMEOUT)
        if ran.code != 0:
            raise PcsRefusedError(words, ran.words())

    def installed(agent: str) -> bool:
        return live.Tools(host.run, TIMEOUT).agent_metadata(agent) is not None

    if len(commands) <= MANY:
        for words in commands:
            pcs(words)
        return
    stencils: dict[int, list[stencil.Stencil]] = defaultdict(list)
    draft = _read(file)
    for words in commands:
        if any(each.apply(words, draft, installed) for each in stencils[len(words)]):
            continue
        file.write_bytes(ElementTree.tostring(draft.root))
        pcs(words)
        former, draft = draft, _read(file)
        if learned := stencil.learn(words, former, draft):
            stencils[len(words)].append(learned)
    ElementTree.indent(draft.root)
    file.write_bytes(ElementTree.tostring(draft.root))


def _read(file: Path) -> Index:
    return Index(cib.parse(file.read_text(encoding="utf-8")))
