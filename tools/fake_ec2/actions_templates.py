"""EC2 actions on launch templates, and how RunInstances applies one."""

from . import launching, views
from .errors import AwsError
from .estate import Estate, new_id
from .model import LaunchTemplate
from .query import Answer, Params
from .request import Action, Request


async def create_template(request: Request) -> Answer:
    """CreateLaunchTemplate: names are unique."""
    params, estate = request.params, request.estate
    name = params["LaunchTemplateName"]
    if any(each.name == name for each in estate.launch_templates.values()):
        raise AwsError(
            "InvalidLaunchTemplateName.AlreadyExistsException",
            "Launch template name already in use.",
        )
    template = LaunchTemplate(new_id("lt"), name, estate.clock(), [params["LaunchTemplateData"]])
    template.tags = launching.tag_specification(params, "launch-template")
    estate.launch_templates[template.template_id] = template
    return {"LaunchTemplate": _shape(template)}


async def create_version(request: Request) -> Answer:
    """CreateLaunchTemplateVersion."""
    params = request.params
    template = _template(request.estate, params)
    source = params.get("SourceVersion")
    inherited = template.versions[_number(template, source) - 1] if source else {}
    template.versions.append({**inherited, **params["LaunchTemplateData"]})
    return {"LaunchTemplateVersion": _version(template, len(template.versions))}


async def modify_template(request: Request) -> Answer:
    """ModifyLaunchTemplate: the default version."""
    template = _template(request.estate, request.params)
    template.default = _number(template, request.params.get("DefaultVersion", "$Default"))
    return {"LaunchTemplate": _shape(template)}


async def delete_template(request: Request) -> Answer:
    """DeleteLaunchTemplate: instances launched from it are not affected."""
    template = _template(request.estate, request.params)
    del request.estate.launch_templates[template.template_id]
    return {"LaunchTemplate": _shape(template)}


async def describe_templates(request: Request) -> Answer:
    """DescribeLaunchTemplates: all, or those of these ids."""
    estate = request.seen
    ids = request.params.get("LaunchTemplateIds") or estate.launch_templates
    return {"LaunchTemplates": [_shape(_template(estate, {"LaunchTemplateId": i})) for i in ids]}


async def describe_versions(request: Request) -> Answer:
    """DescribeLaunchTemplateVersions."""
    template = _template(request.seen, request.params)
    named = [_number(template, each) for each in request.params.get("Versions", [])]
    numbers = named or range(1, len(template.versions) + 1)
    return {"LaunchTemplateVersions": [_version(template, number) for number in numbers]}


def applied(estate: Estate, params: Params) -> tuple[Params, dict[str, str]]:
    """Return RunInstances' parameters over those of its template, and the tags that EC2 adds.

    The call's parameters override the template's (EC2 API reference, RunInstances); tags and
    block device mappings are merged.
    """
    if "LaunchTemplate" not in params:
        return params, {}
    template = _template(estate, params["LaunchTemplate"])
    number = _number(template, params["LaunchTemplate"].get("Version", "$Default"))
    data = template.versions[number - 1]
    merged = {**data, **params}
    for name in ("MetadataOptions", "Placement"):
        merged[name] = {**data.get(name, {}), **params.get(name, {})}
    for name in ("TagSpecifications", "BlockDeviceMappings"):
        merged[name] = [*data.get(name, []), *params.get(name, [])]
    devices = {each["DeviceName"]: each for each in merged["BlockDeviceMappings"]}
    merged["BlockDeviceMappings"] = list(devices.values())
    return merged, {
        "aws:ec2launchtemplate:id": template.template_id,
        "aws:ec2launchtemplate:version": str(number),
    }


def _template(estate: Estate, params: Params) -> LaunchTemplate:
    wanted = params.get("LaunchTemplateId") or params.get("LaunchTemplateName")
    for each in estate.launch_templates.values():
        if wanted in (each.template_id, each.name):
            return each
    raise AwsError(
        "InvalidLaunchTemplateId.NotFound",
        f"The specified launch template, with template ID {wanted}, does not exist.",
    )


def _number(template: LaunchTemplate, version: str) -> int:
    numbers = {str(number): number for number in range(1, len(template.versions) + 1)}
    numbers |= {"$Latest": len(template.versions), "$Default": template.default}
    if version not in numbers:
        raise AwsError(
            "InvalidLaunchTemplateId.VersionNotFound",
            f"Could not find launch template version {version} for {template.template_id}",
        )
    return numbers[version]


def _shape(template: LaunchTemplate) -> views.Shape:
    return {
        "LaunchTemplateId": template.template_id,
        "LaunchTemplateName": template.name,
        "CreateTime": template.created,
        "DefaultVersionNumber": template.default,
        "LatestVersionNumber": len(template.versions),
        "Tags": views.tag_list(template.tags),
    }


def _version(template: LaunchTemplate, number: int) -> views.Shape:
    return {
        "LaunchTemplateId": template.template_id,
        "LaunchTemplateName": template.name,
        "VersionNumber": number,
        "DefaultVersion": number == template.default,
        "LaunchTemplateData": template.versions[number - 1],
    }


ACTIONS: dict[str, Action] = {
    "CreateLaunchTemplate": create_template,
    "CreateLaunchTemplateVersion": create_version,
    "DeleteLaunchTemplate": delete_template,
    "DescribeLaunchTemplateVersions": describe_versions,
    "DescribeLaunchTemplates": describe_templates,
    "ModifyLaunchTemplate": modify_template,
}
