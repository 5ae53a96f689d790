"""Problems with the `data` of a `[[resource]]`."""

from muster_common.messages.message import Message

DATA_TRUE = Message(
    "spec-data-true",
    "[[resource]] {resource}: data is true, which names no directory",
    fix='write data = {{ directory = "/var/lib/NAME", on = "NAME" }}, or false if it keeps none',
)
DATA_ON_SEVERAL_NODES = Message(
    "spec-data-on-several-nodes",
    "[[resource]] {resource} has data, and is cloned or in a bundle",
    "its directory is mounted on one node at a time",
    "leave out clone or bundle, or mount the directory with a cloned Filesystem resource",
)
STORE_UNKNOWN = Message(
    "spec-data-store-unknown",
    "[[resource]] {resource} has data on {name}, and no [[shared_disk]] or [[efs]] has that name",
    fix='add one with name = "{name}", or correct `on`',
)
STORE_TWICE = Message(
    "spec-data-store-twice",
    "more than one [[efs]] or [[shared_disk]] is named {name}",
    fix="rename one of them",
)
FORMAT_UNUSED = Message(
    "spec-format-unused",
    "[[shared_disk]] {disk} has format, and no resource has data on it",
    "muster formats a disk only when it first mounts it for a resource's data",
    'add data = {{ directory = "/var/lib/NAME", on = "{disk}" }} to a [[resource]], or remove'
    " format",
)
DIRECTORY_OF_NODE = Message(
    "spec-data-directory-of-node",
    "{directory} cannot follow {resource}",
    "the system or the cluster needs each node's own copy of it",
    "name the directory in which only this service keeps its files",
)
DIRECTORIES_OVERLAP = Message(
    "spec-data-directories-overlap",
    "the mounts at {one} and {other} overlap",
    "one would hide the other",
    "keep one of them. Resources that share a directory need identical entries in data",
)
PATHS_OVERLAP = Message(
    "spec-data-paths-overlap",
    "two directories would share files on {name}",
    "their paths there, {one} and {other}, overlap",
    "give each entry of data a path of its own",
)
REQUEST_NOT_ABSOLUTE = Message(
    "spec-fresh-start-not-absolute",
    "[[resource]] {resource}: fresh_start names {directory}, which is not an absolute path",
    fix='write fresh_start = {{ "/var/lib/NAME" = "LABEL" }}, with a directory of its data',
)
REQUESTS_DIFFER = Message(
    "spec-fresh-starts-differ",
    "fresh_start has two labels for {directory}",
    fix="keep one of them",
)
DISK_USED_TWICE = Message(
    "spec-data-disk-used-twice",
    "[[resource]] {resource} uses the device of {disk}, which muster mounts for data",
    "Pacemaker may start the two on different nodes, which corrupts the disk",
    "use data in that resource too, or give it another [[shared_disk]]",
)
DATA_MOVES = Message(
    "spec-data-moves",
    "{directory} cannot be mounted from another place while {resource} exists",
    "muster does not move data between file systems, and the service would start without it",
    "run `sudo pcs resource disable {users}`, which stops the service, and copy the files to the"
    " new place. Then run `sudo pcs resource delete {resource}`, apply the spec, and enable the"
    " service again",
)
DEVICE_TAKEN = Message(
    "spec-data-device-taken",
    "{resource} cannot use {device} while {other} does",
    "Pacemaker may start the two on different nodes, which corrupts the disk",
    "disable the service, which stops it. Then delete what uses the device in {other} with `sudo"
    " pcs resource delete`, apply the spec, and enable the service again",
)
DISK_NOT_ATTACHED = Message(
    "spec-data-disk-not-attached",
    "[[shared_disk]] {disk} is not attached to this node",
    "a formed cluster creates no volume, and attaches one only when its spec names it",
    "create a Multi-Attach volume with the tag muster:cluster, and apply a spec that names it in"
    " `volume`. Run `sudo mkfs.xfs` for it on one node; then add data",
)
LOCAL_DIRECTORY_FOLLOWS = Message(
    "spec-local-directory-follows",
    "{local} cannot be local",
    "{directory} is in `data`, so all of it follows the service",
    "remove {local} from local_directories",
)
