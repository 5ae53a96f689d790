"""EC2 actions that modify a volume while it is in use.

A modification is `modifying`, then `optimizing`, then `completed`. The new size counts from
`optimizing` on. Sources: EC2 API reference, ModifyVolume; EBS user guide, "Monitor the progress of
volume modifications" and "Amazon EBS Multi-Attach".
"""

from dataclasses import replace
from datetime import timedelta
from functools import partial

from . import views
from .errors import AwsError
from .estate import Estate
from .filters import Values, keep, page
from .lifecycle import Lifecycle
from .model import Modification, Volume, VolumeSettings
from .query import Answer, Params
from .request import Action, Request
from .volume_rules import check_volume

MOST_MODIFICATIONS, WINDOW = 4, timedelta(hours=24)


async def modify_volume(request: Request) -> Answer:
    """ModifyVolume: one at a time, and four in 24 hours."""
    estate = request.estate
    volume = estate.volume(request.params["VolumeId"])
    _check_turn(estate, volume)
    original = VolumeSettings(
        volume.size, volume.kind, volume.iops, volume.throughput, volume.multi_attach
    )
    target = _choose_target(volume, original, request.params)
    volume.modifications.append(Modification(estate.clock(), original, target))
    estate.changed()
    answer = {"VolumeModification": _shape(estate, volume)}
    await request.lifecycle.run_after(
        estate.modifying_seconds, partial(_take_effect, estate, request.lifecycle, volume)
    )
    return answer


async def describe_volumes_modifications(request: Request) -> Answer:
    """DescribeVolumesModifications: each volume's latest. Naming one without any is an error."""
    params, estate = request.params, request.seen
    named = [estate.volume(each) for each in params.get("VolumeIds", [])]
    for volume in named:
        if not volume.modifications:
            raise AwsError(
                "InvalidVolumeModification.NotFound",
                f"Modification for volume '{volume.volume_id}' does not exist.",
            )
    fields: dict[str, Values[Volume]] = {
        "modification-state": lambda volume: [_state(estate, volume.modifications[-1])],
        "volume-id": lambda volume: [volume.volume_id],
    }
    chosen = named or [volume for volume in estate.volumes.values() if volume.modifications]
    chosen, rest = page(keep(chosen, params.get("Filters", []), fields, lambda _: {}), params)
    return {"VolumesModifications": [_shape(estate, each) for each in chosen], "NextToken": rest}


def _check_turn(estate: Estate, volume: Volume) -> None:
    if estate.is_creating(volume):
        raise AwsError("IncorrectState", f"{volume.volume_id} is not 'available' or 'in-use'.")
    for latest in volume.modifications[-1:]:
        if (state := _state(estate, latest)) in {"modifying", "optimizing"}:
            raise AwsError(
                "IncorrectModificationState",
                f"Volume {volume.volume_id} cannot be modified in modification state"
                f" {state.upper()}",
            )
    recent = [each for each in volume.modifications if estate.clock() - each.started < WINDOW]
    if len(recent) >= MOST_MODIFICATIONS:
        raise AwsError(
            "VolumeModificationRateExceeded",
            "You've reached the maximum modification rate per volume limit. Wait until"
            f" {recent[0].started + WINDOW:%Y-%m-%dT%H:%M:%S}.000Z before you can issue the next"
            " modification request for this volume.",
        )


def _choose_target(volume: Volume, original: VolumeSettings, params: Params) -> VolumeSettings:
    kind = params.get("VolumeType", volume.kind)
    kept = original if kind == volume.kind else replace(original, iops=3000, throughput=None)
    target = VolumeSettings(
        size=params.get("Size", volume.size),
        kind=kind,
        iops=params.get("Iops", kept.iops),
        throughput=params.get("Throughput", kept.throughput),
        multi_attach=params.get("MultiAttachEnabled", volume.multi_attach),
    )
    if target.size < volume.size:
        raise AwsError("InvalidParameterValue", "New size cannot be smaller than existing size")
    check_volume(kind, target.size, params.get("Iops"), params.get("Throughput"))
    is_modifiable = kind == volume.kind and kind in {"io2", "io2a"}
    if (volume.multi_attach or target.multi_attach) and not is_modifiable:
        raise AwsError(
            "InvalidParameterCombination",
            "With Multi-Attach, only io2 and io2a volumes can be modified, and their type cannot.",
        )
    if target.multi_attach != volume.multi_attach and volume.attachments:
        raise AwsError("IncorrectState", f"{volume.volume_id} is not 'available'.")
    return target


async def _take_effect(estate: Estate, lifecycle: Lifecycle, volume: Volume) -> None:
    modification = volume.modifications[-1]
    modification.failed = estate.modifications_fail
    if not modification.failed:
        target = modification.target
        volume.size, volume.kind, volume.iops = target.size, target.kind, target.iops
        volume.throughput, volume.multi_attach = target.throughput, target.multi_attach
    modification.effective = estate.clock()
    estate.changed()
    for instance_id in list(volume.attachments):
        await lifecycle.apply_volumes(estate.instance(instance_id))


def _state(estate: Estate, modification: Modification) -> str:
    if modification.effective is None:
        return "modifying"
    if modification.failed:
        return "failed"
    elapsed = (estate.clock() - modification.effective).total_seconds()
    return "optimizing" if elapsed < estate.optimizing_seconds else "completed"


def _shape(estate: Estate, volume: Volume) -> views.Shape:
    latest = volume.modifications[-1]
    state = _state(estate, latest)
    shape: views.Shape = {
        "VolumeId": volume.volume_id,
        "ModificationState": state,
        "Progress": {"optimizing": 50, "completed": 100}.get(state, 0),
        "StartTime": latest.started,
    }
    if latest.effective is not None and state != "optimizing":
        seconds = 0 if latest.failed else estate.optimizing_seconds
        shape["EndTime"] = latest.effective + timedelta(seconds=seconds)
    for prefix, settings in (("Original", latest.original), ("Target", latest.target)):
        shape |= {
            f"{prefix}Size": settings.size,
            f"{prefix}VolumeType": settings.kind,
            f"{prefix}Iops": settings.iops,
            f"{prefix}Throughput": settings.throughput,
            f"{prefix}MultiAttachEnabled": settings.multi_attach,
        }
    return shape


ACTIONS: dict[str, Action] = {
    "DescribeVolumesModifications": describe_volumes_modifications,
    "ModifyVolume": modify_volume,
}
