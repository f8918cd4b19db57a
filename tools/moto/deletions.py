"""Adds the deletion behavior that a stack's rollback depends on, and that moto lacks: mostly deletion protection."""

from typing import Any, Callable

from moto.autoscaling.exceptions import AutoscalingClientError
from moto.autoscaling.responses import AutoScalingResponse
from moto.backup.models import BackupBackend
from moto.core.responses import ActionResult
from moto.elbv2.exceptions import ELBClientError
from moto.elbv2.models import ELBv2Backend
from moto.rds.exceptions import RDSClientError
from moto.rds.models import RDSBackend
from moto.rds.responses import RDSResponse
from moto.route53.models import ChangeList
from moto.ses.models import SESBackend


def wrap(owner: type, name: str, wrapper: Callable[..., Any]) -> None:
    """The wrapper's first argument calls the original method."""
    original = getattr(owner, name)
    setattr(owner, name, lambda *args, **named: wrapper(lambda: original(*args, **named), *args, **named))


def group_of(response: AutoScalingResponse) -> Any:
    return response.autoscaling_backend.autoscaling_groups.get(response._get_param("AutoScalingGroupName"))


def store_group_protection(proceed: Any, response: AutoScalingResponse) -> Any:
    result = proceed()
    if protection := response._get_param("DeletionProtection"):
        group_of(response).deletion_protection = protection
    return result


def delete_group(proceed: Any, response: AutoScalingResponse) -> Any:
    if getattr(group_of(response), "deletion_protection", "none") != "none":
        raise AutoscalingClientError("ValidationError", "The group has deletion protection enabled")
    return proceed()


def delete_load_balancer(proceed: Any, backend: ELBv2Backend, arn: str) -> None:
    if arn in backend.load_balancers and backend.load_balancers[arn].attrs["deletion_protection.enabled"] == "true":
        raise ELBClientError("OperationNotPermitted", "The load balancer has deletion protection enabled")
    proceed()


def global_cluster_of(response: RDSResponse) -> Any:
    cluster = response.global_backend.global_clusters.get(response.params["GlobalClusterIdentifier"])
    if cluster is None:
        raise RDSClientError("GlobalClusterNotFoundFault", "The global cluster does not exist")
    return cluster


def modify_global_cluster(response: RDSResponse) -> ActionResult:
    cluster = global_cluster_of(response)
    cluster.deletion_protection = response.params.get("DeletionProtection", cluster.deletion_protection)
    return ActionResult({"GlobalCluster": cluster})


def delete_global_cluster(proceed: Any, response: RDSResponse) -> Any:
    if global_cluster_of(response).deletion_protection:
        raise RDSClientError("InvalidParameterCombination", "The global cluster has deletion protection enabled")
    return proceed()


def leave_global_cluster(proceed: Any, response: RDSResponse) -> Any:
    """Moto finds a member only in the global cluster's own region."""
    result = proceed()
    name = response.params.get("DBClusterIdentifier") or response.params["DbClusterIdentifier"]
    for cluster in response.global_backend.global_clusters.values():
        cluster.members = [member for member in cluster.members if name not in (member.db_cluster_identifier, member.arn)]
    return result


def delete_automated_snapshots(proceed: Any, backend: RDSBackend, *_: Any, **__: Any) -> Any:
    cluster = proceed()
    for name in [name for name in backend.cluster_snapshots if name.startswith(f"rds:{cluster.db_cluster_identifier}-")]:
        del backend.cluster_snapshots[name]
    return cluster


def delete_backup_plan(proceed: Any, backend: BackupBackend, backup_plan_id: str) -> Any:
    """Moto keeps a deleted plan's name reserved."""
    result = proceed()
    del backend.plans[backup_plan_id]
    return result


def delete_configuration_set(proceed: Any, backend: SESBackend, configuration_set_name: str) -> None:
    """Moto keeps the name of the set's event destination reserved."""
    proceed()
    backend.event_destinations.pop(backend.config_set_event_destination.pop(configuration_set_name, {}).get("Name"), None)


def log_record_change(proceed: Any, changes: ChangeList, change: dict[str, Any]) -> None:
    """Moto refuses to create a record that is in its change log, even if the record has been deleted."""
    proceed()
    if change["Action"] == "DELETE":
        changes[:] = [other for other in changes if other["ResourceRecordSet"] != change["ResourceRecordSet"]]


def install() -> None:
    wrap(ChangeList, "append", log_record_change)
    wrap(AutoScalingResponse, "create_auto_scaling_group", store_group_protection)
    wrap(AutoScalingResponse, "update_auto_scaling_group", store_group_protection)
    wrap(AutoScalingResponse, "delete_auto_scaling_group", delete_group)
    wrap(ELBv2Backend, "delete_load_balancer", delete_load_balancer)
    wrap(RDSResponse, "delete_global_cluster", delete_global_cluster)
    wrap(RDSResponse, "delete_db_cluster", leave_global_cluster)
    wrap(RDSResponse, "remove_from_global_cluster", leave_global_cluster)
    wrap(RDSBackend, "delete_db_cluster", delete_automated_snapshots)
    wrap(BackupBackend, "delete_backup_plan", delete_backup_plan)
    wrap(SESBackend, "delete_configuration_set", delete_configuration_set)
    RDSResponse.modify_global_cluster = modify_global_cluster  # type: ignore[attr-defined]
