"""Runs the moto server until stdin closes. The first output line is its port on 127.0.0.1.

Each input line is an API call: {"id", "service", "region", "operation", "parameters"}. The response is one line,
either {"id", "answer"} or {"id", "fault": {"code", "message"}}. Botocore's service models make this work for any
service. These calls run in process and share their state with the HTTP server.

"checkOnly" only validates the parameters against the service model. "zoneId" sets the ID of the hosted zone being
created, because templates reference public zones by ID. "imageId" does the same for an AMI being registered.
"""

import json
import os
import sys
import time
from datetime import datetime
from functools import cache
from http import HTTPStatus
from typing import Any

import botocore.session
from botocore import xform_name
from botocore.awsrequest import AWSResponse
from botocore.compat import HTTPHeaders
from botocore.exceptions import ClientError
from botocore.model import Shape
from botocore.response import StreamingBody
from botocore.validate import ParamValidator
from moto import mock_aws
from moto.autoscaling.models import InstanceState
from moto.cloudwatch.responses import CloudWatchResponse
from moto.core.botocore_stubber import MockRawResponse
from moto.core.types import Base64EncodedString
from moto.ec2.models.launch_templates import LaunchTemplate, LaunchTemplateVersion
from moto.ec2.models import ec2_backends, elastic_ip_addresses
from moto.ec2.models.vpcs import VPCBackend
from moto.ec2.utils import random_public_ip
from moto.iam.access_control import PermissionResult
from moto.route53.models import HostedZoneIdentifier
from moto.s3.models import FakeBucket
from moto.secretsmanager.models import FakeSecret, SecretsManagerBackend
from moto.server import ThreadedMotoServer
from moto.utilities.id_generator import moto_id_manager

import async_volumes
import deletions


def not_implemented(request: Any, **_: Any) -> AWSResponse:
    """Returns 501 for requests that moto does not handle. Botocore would otherwise send them to the real AWS."""
    return AWSResponse(request.url, HTTPStatus.NOT_IMPLEMENTED, HTTPHeaders(), MockRawResponse(b""))


make_version = LaunchTemplate.create_version


def create_launchable_version(template: LaunchTemplate, data: dict[str, Any], description: str) -> LaunchTemplateVersion:
    """Moto stores the user data of later template versions as a plain string, and then cannot launch from them."""
    if isinstance(data.get("UserData"), str):
        data = {**data, "UserData": Base64EncodedString(data["UserData"])}
    return make_version(template, data, description)


LaunchTemplate.create_version = create_launchable_version  # type: ignore[method-assign]


def template_of(state: InstanceState) -> dict[str, str] | None:
    """Returns the version that an instance launched from. Moto reports the template's default version instead."""
    tags = {tag["key"]: tag["value"] for tag in state.instance.get_tags()}
    if "aws:ec2launchtemplate:id" not in tags:
        return None
    return {"LaunchTemplateId": tags["aws:ec2launchtemplate:id"], "Version": tags["aws:ec2launchtemplate:version"]}


InstanceState.launch_template = property(template_of)  # type: ignore[assignment]

apply_service_filters = VPCBackend._filter_endpoint_services


def filter_endpoint_services(names: list[str], filters: list[dict[str, Any]], services: list[Any]) -> list[Any]:
    """Moto parses a filter's values into "Values", and then looks for a service's name in "Value"."""
    return apply_service_filters(names, [{"Value": one.get("Values", []), **one} for one in filters], services)


VPCBackend._filter_endpoint_services = staticmethod(filter_endpoint_services)  # type: ignore[assignment]


list_versions = SecretsManagerBackend.list_secret_version_ids


def list_dated_versions(backend: SecretsManagerBackend, secret_id: str) -> dict[str, Any]:
    """Returns the real creation dates. Moto reports the current time for every secret version."""
    listed = list_versions(backend, secret_id)
    for version in listed["Versions"]:
        version["CreatedDate"] = backend.secrets[secret_id].versions[version["VersionId"]]["createdate"]
    return listed


SecretsManagerBackend.list_secret_version_ids = list_dated_versions  # type: ignore[method-assign]


make_current = FakeSecret.reset_default_version


def make_current_with_milliseconds(secret: FakeSecret, version: dict[str, Any], version_id: str) -> None:
    """AWS dates a version to the millisecond. Moto's whole seconds leave the order of two versions undefined."""
    make_current(secret, {**version, "createdate": round(time.time(), 3)}, version_id)


FakeSecret.reset_default_version = make_current_with_milliseconds  # type: ignore[method-assign]


put_alarm = CloudWatchResponse.put_metric_alarm


def put_alarm_with_window(response: CloudWatchResponse) -> Any:
    """Moto stores neither an alarm's evaluation window nor its warm-up."""
    result = put_alarm(response)
    alarm = response.cloudwatch_backend.alarms[response._get_param("AlarmName")]
    alarm.evaluation_window = response._get_param("EvaluationWindow")
    alarm.warm_up_configuration = response._get_param("WarmUpConfiguration")
    return result


CloudWatchResponse.put_metric_alarm = put_alarm_with_window  # type: ignore[method-assign]


@cache
def session() -> botocore.session.Session:
    mock_aws().start(reset=False)  # started lazily, because most callers use only the HTTP server
    return botocore.session.Session()


@cache
def client_of(service: str, region: str) -> Any:
    client = session().create_client(service, region)
    client.meta.events.register_last("before-send", not_implemented)  # runs after moto's own handler
    return client


def coerce(value: Any, shape: Shape) -> Any:
    """Coerces a CloudFormation value to the service model, fixing the case of names and the types of scalars."""
    kind = shape.type_name
    if kind == "structure" and isinstance(value, dict):
        names = {name.lower(): name for name in shape.members}
        found = {names.get(name.lower(), name): one for name, one in value.items()}
        return {name: coerce(one, shape.members[name]) if name in shape.members else one for name, one in found.items()}
    if kind == "map" and isinstance(value, dict):
        return {name: coerce(one, shape.value) for name, one in value.items()}
    if kind == "list" and isinstance(value, list):
        return [coerce(one, shape.member) for one in value]
    if kind == "string" and isinstance(value, bool):
        return "true" if value else "false"
    if kind == "string" and isinstance(value, (int, float)):
        return str(value)
    if kind == "boolean" and value in ("true", "false"):
        return value == "true"
    if kind in ("integer", "long") and isinstance(value, str) and value.lstrip("-").isdigit():
        return int(value)
    return value


def call_api(request: dict[str, Any]) -> Any:
    client = client_of(request["service"], request["region"])
    name = xform_name(request["operation"])
    shape = client.meta.service_model.operation_model(request["operation"]).input_shape
    parameters = coerce(request["parameters"], shape) if shape else {}
    if request.get("checkOnly"):
        report = ParamValidator().validate(parameters, shape)
        if report.has_errors():
            raise ValueError(report.generate_report())
        return parameters
    if "zoneId" in request:
        zone = HostedZoneIdentifier(os.environ["MOTO_ACCOUNT_ID"], parameters["Name"].rstrip(".") + ".", None)
        moto_id_manager.set_custom_id(zone, request["zoneId"])
    if client.can_paginate(name):
        return client.get_paginator(name).paginate(**parameters).build_full_result()
    answer = getattr(client, name)(**parameters)
    answer.pop("ResponseMetadata", None)
    if "imageId" in request:
        images = ec2_backends[os.environ["MOTO_ACCOUNT_ID"]][request["region"]].amis
        image = images[request["imageId"]] = images.pop(answer["ImageId"])
        image.id = answer["ImageId"] = request["imageId"]
    return answer


def as_text(value: Any) -> str:
    if isinstance(value, StreamingBody):
        return value.read().decode()
    return value.isoformat() if isinstance(value, datetime) else value.decode() if isinstance(value, bytes) else str(value)


def answer(line: str) -> str:
    request = json.loads(line)
    try:
        outcome = {"answer": call_api(request)}
    except ClientError as error:
        outcome = {"fault": {"code": error.response["Error"]["Code"], "message": error.response["Error"]["Message"]}}
    except Exception as error:  # the caller needs a response even if moto crashes
        outcome = {"fault": {"code": type(error).__name__, "message": str(error)}}
    return json.dumps({"id": request["id"], **outcome}, default=as_text)


async_volumes.install()
deletions.install()

# Moto ignores the conditions of a bucket policy, so a policy that requires TLS would deny every request.
FakeBucket.get_permission = lambda *_: PermissionResult.NEUTRAL  # type: ignore[method-assign]

# Moto allocates Elastic IPs from the loopback range, which is not routable.
elastic_ip_addresses.random_ip = random_public_ip

# Moto prints warnings to stdout, which would corrupt the response stream.
wire, sys.stdout = sys.stdout, sys.stderr
server = ThreadedMotoServer(ip_address="127.0.0.1", port=0, verbose=False)
server.start()
print(server.get_host_and_port()[1], file=wire, flush=True)
for line in sys.stdin:
    print(answer(line), file=wire, flush=True)
os._exit(0)  # the server threads need no cleanup
