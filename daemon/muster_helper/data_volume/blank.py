"""The evidence that a volume is new and has never been written."""

from pathlib import Path

from muster_common.host.runner import Runner
from muster_helper.data_volume import contents
from muster_helper.data_volume.contents import Contents
from muster_helper.system.ec2_instance import AttachedVolume

TIMEOUT = 900.0  # seconds; mkfs takes a minute on the largest volumes
# Without discards, which EBS does not need, and without force.
MKFS = {"ext4": ("mkfs.ext4", "-q", "-E", "nodiscard"), "xfs": ("mkfs.xfs", "-q", "-K")}
# Seconds after its creation in which random contents count as unwritten. Later they are as likely
# to be somebody's ciphertext.
YOUNG = 3600.0
_ATTACHED_WITHIN = 600.0  # seconds after its creation; a launch takes a few
_NO_SIGNATURE = 2  # blkid's exit status
# This partition table has no magic number, so blkid finds it in some random blocks.
_BY_CHANCE = "atari"


def signature(run: Runner, disk: Path) -> str | None:
    """Return the disk's file system or other content, None if blkid finds none. Raises OSError."""
    tags = _probe(run, disk)
    if tags is None or _is_by_chance(tags, disk):
        return None
    return tags.get("TYPE") or f"a partition table ({tags.get('PTTYPE')})"


def erase_chance_signature(run: Runner, disk: Path) -> None:
    """Erase what `signature` ignores, because mkfs.xfs would refuse it. Raises OSError.

    Only for a disk that is about to be formatted. It changes four bytes, and stays random.
    """
    if _is_by_chance(_probe(run, disk) or {}, disk):
        ran = run(["wipefs", "--all", f"--types={_BY_CHANCE}", str(disk)], timeout=TIMEOUT)
        if ran.code != 0:
            raise OSError(ran.words())


def _is_by_chance(tags: dict[str, str], disk: Path) -> bool:
    is_only_table = "TYPE" not in tags and tags.get("PTTYPE") == _BY_CHANCE
    return is_only_table and contents.begins_randomly(disk)


def _probe(run: Runner, disk: Path) -> dict[str, str] | None:
    ran = run(["blkid", "--probe", "--output", "export", str(disk)], timeout=TIMEOUT)
    if ran.code == _NO_SIGNATURE and not ran.err:
        return None
    if ran.code != 0:
        raise OSError(ran.words())
    return dict(line.partition("=")[::2] for line in ran.out.splitlines())


def is_new(volume: AttachedVolume) -> bool:
    """Return True if EC2 created it without a snapshot, shortly before attaching it."""
    return not volume.snapshot and volume.age_when_attached <= _ATTACHED_WITHIN


def is_unwritten(volume: AttachedVolume, disk: Path) -> bool:
    """Return True if the disk reads as a new volume does. Raises OSError, also if it is in use."""
    found = contents.classify(disk, volume.size * 2**30)
    may_be_random = volume.encrypted and volume.age < YOUNG
    return found is Contents.ZEROS or (found is Contents.RANDOM and may_be_random)
