"""Patches moto (the AWS API mock) so that CreateVolume with a KMS key is asynchronous, as it is in EC2.

Such a volume is missing from filtered listings at first, and is then listed as `creating`. EC2 checks the key after it has responded: if the key is missing or
disabled, the call still succeeds and the volume disappears.
"""

import time
from typing import Any

from moto.ec2.models.elastic_block_store import EBSBackend, Volume
from moto.kms.models import kms_backends

UNLISTED_SECONDS = 0.5
CREATING_SECONDS = 1.5

create_volume = EBSBackend.create_volume
describe_volumes = EBSBackend.describe_volumes
original_status = Volume.status.fget


def is_key_enabled(backend: Any, key_id: str) -> bool:
    kms = kms_backends[backend.account_id][backend.region_name]
    try:
        return kms.describe_key(key_id).key_state == "Enabled"
    except (KeyError, AttributeError, TypeError):  # moto raises these for an unknown key or alias
        return False


def age_seconds(volume: Volume) -> float:
    return time.monotonic() - getattr(volume, "requested_at", float("-inf"))


def create_async(backend: EBSBackend, *arguments: Any, **options: Any) -> Volume:
    volume = create_volume(backend, *arguments, **options)
    if options.get("kms_key_id"):
        volume.requested_at = time.monotonic()
        volume.will_fail = not is_key_enabled(backend, options["kms_key_id"])
    return volume


def describe_async(backend: EBSBackend, volume_ids: list[str] | None = None, filters: Any = None) -> list[Volume]:
    for volume in list(backend.volumes.values()):
        if getattr(volume, "will_fail", False) and age_seconds(volume) >= CREATING_SECONDS:
            backend.volumes.pop(volume.id, None)
    volumes = describe_volumes(backend, volume_ids, filters)
    return [volume for volume in volumes if not filters or age_seconds(volume) >= UNLISTED_SECONDS]


def status_of(volume: Volume) -> str:
    is_creating = getattr(volume, "will_fail", False) or (age_seconds(volume) < CREATING_SECONDS and not volume.attachment)
    return "creating" if is_creating else original_status(volume)


def install() -> None:
    EBSBackend.create_volume = create_async  # type: ignore[method-assign]
    EBSBackend.describe_volumes = describe_async  # type: ignore[method-assign]
    Volume.status = property(status_of)  # type: ignore[assignment]
