"""The verdicts on the loss of a host or a zone, as `init`, `check` and `doctor` print them."""

from collections.abc import Iterator, Sequence

from muster_api.json_fields import Document, rows, text

_VERDICTS = {"yes": "survives", "no": "does not survive"}


def describe_host(verdict: Document | None) -> Iterator[str]:
    """Yield the line on a failed host; none without a verdict."""
    if verdict and text(verdict, "what"):
        fix = text(verdict, "fix")
        yield f"failed host: {text(verdict, 'what')}{f'; fix: {fix}' if fix else ''}"


def lines(zones: Sequence[Document]) -> Iterator[str]:
    """Yield a line for each zone, then each gap once, with its fix."""
    gaps = {text(gap, "what"): gap for zone in zones for gap in rows(zone, "gaps")}
    for zone in zones:
        verdict = _VERDICTS.get(text(zone, "survives"), "unknown")
        yield f"loss of {text(zone, 'zone') or 'a zone'}: {verdict}{_needs(zone)}"
    for what, gap in gaps.items():
        yield f"  {text(gap, 'outcome'):<7}  {text(gap, 'need')}: {what}"
        if fix := text(gap, "fix"):
            yield f"  {'':<7}  fix: {fix}"


def _needs(zone: Document) -> str:
    needs: dict[str, dict[str, None]] = {}
    for gap in rows(zone, "gaps"):
        needs.setdefault(text(gap, "outcome"), {})[text(gap, "need")] = None
    parts = (f"{outcome}: {', '.join(names)}" for outcome, names in sorted(needs.items()))
    return f" ({'; '.join(parts)})" if needs else ""
