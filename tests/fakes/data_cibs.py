"""A CIB with services, their directories, and the ledger of `data`."""

from xml.etree.ElementTree import SubElement, fromstring

from muster_common.records import data_ledger

STORE = "/mnt/muster/d"


def create_cib(*directories, services=("db",), is_running=True, **options):
    """Return a CIB whose services have these directories on the store `d`."""
    copies = {"d" + each.replace("/", "-") + "-copy": each for each in directories}
    cib = fromstring(
        """<cib><configuration><crm_config/><resources><group id="d-store"/></resources>
        <constraints/></configuration><status><node_state uname="a"><lrm><lrm_resources/></lrm>
        </node_state></status></cib>"""
    )
    for name in services:
        unit = {"class": "systemd", "type": name.removesuffix("-renamed")}
        SubElement(cib.find(".//resources"), "primitive", unit, id=name)
    for name, directory in copies.items():
        agent = {"class": "ocf", "provider": "muster", "type": "data"}
        primitive = SubElement(cib.find(".//group"), "primitive", agent, id=name)
        pairs = SubElement(primitive, "instance_attributes")
        given = {"store": STORE, "directory": directory, "users": " ".join(services), **options}
        for key, value in given.items():
            SubElement(pairs, "nvpair", name=key, value=value)
        if is_running:
            history = SubElement(cib.find(".//lrm_resources"), "lrm_resource", id=name)
            SubElement(
                history, "lrm_rsc_op", {"rc-code": "0"}, id=f"{name}_last_0", operation="start"
            )
    return cib


def write_entry(cib, entry):
    """Store an entry as `cibadmin --modify` does."""
    entries = data_ledger.read(cib) | {entry.directory: entry}
    cib.find("configuration/crm_config")[:] = [data_ledger.to_element(*entries.values())]
