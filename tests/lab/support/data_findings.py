"""What status says about the place where a service writes."""

from observe import status

NOT_ON_STORE, NOT_AS_MOUNTED = "data-not-on-store", "data-not-as-mounted"
STAYS_BEHIND = "data-stays-behind"
CODES = {NOT_ON_STORE, NOT_AS_MOUNTED, STAYS_BEHIND, "data-left-behind"}
PATIENCE = 180  # seconds in which a finding must come or go


def findings(cluster, node, codes=CODES):
    """Return these findings of a node's status."""
    reported = status(cluster.lab, node.instance_id)["findings"]
    return [finding for finding in reported if finding["code"] in codes]


def await_finding(cluster, node, code, directory):
    """Return the finding with this code that names a directory, once a node shows it."""
    matching = []

    def is_shown():
        for finding in findings(cluster, node):
            if finding["code"] == code and directory in finding["what"]:
                matching.append(finding)
        return matching

    seconds = cluster.until(is_shown, f"{code} for {directory}", PATIENCE)
    print(f"after {seconds:.0f} s:", matching[0])
    return matching[0]


def await_no_finding(cluster):
    """Wait until no node shows any of these findings."""
    cluster.until(
        lambda: not any(findings(cluster, node) for node in cluster.nodes),
        "no finding about data is left",
        PATIENCE,
    )
