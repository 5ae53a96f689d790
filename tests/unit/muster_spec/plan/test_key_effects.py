"""What `muster apply` does about a change of each key. A new key must be added to one list.

A key that no command carries out, and that no program reads later, must be refused: otherwise the
change would be reported as applied.
"""

import json
from copy import deepcopy
from pathlib import Path

import muster_check
from generated_specs import facts, members
from muster_common.errors import SettingsError
from muster_common.model.config_diff import Scope
from muster_helper.maintenance import preview
from muster_spec.plan import build
from muster_spec.spec.agent_sets import NATIVE_UNITS
from muster_spec.spec.loader import of_tables, tables_of
from muster_spec.tables import corosync, nodes
from recordings import EVERY_TABLE, settings

# They become commands. What cannot be changed in place makes `apply` fail.
COMMANDS = """
    acl_group.{id,roles} acl_user.{id,roles} acl_role.{description,id}
    acl_role.permission.{id,kind,xpath}
    address.{agent,elastic_ip,group,hosted_zone,kind,name,port,private_ip,route_table_role}
    address.{route_tables,target_port,ttl,with,with-role}
    alert.{id,meta,options,path} alert.recipient.{meta,options,value}
    bundle.{container,id,meta,network,port-map,storage-map}
    cluster.edition
    constraint.{first,first-action,id,kind,loss-policy,node,require-all,resource,role,rule,score}
    constraint.{resource-discovery,symmetrical,then,then-action,ticket,type,with,with-role}
    constraint.set.{action,require-all,resources,role,sequential}
    corosync.{compression,crypto,token_ms,totem,transport}
    efs-ids efs.{context,file_system,name}
    fencing.{agent,fallback,options} fencing.level.{devices,level,target}
    group.{clone,id,meta}
    instance-role.users
    node.{attributes,name,tag,utilization,zone}
    property resource-defaults resource-op-defaults
    quorum.{auto_tie_breaker,last_man_standing,last_man_standing_window,wait_for_all}
    quorum.device.{algorithm,host}
    resource-defaults-set.{id,meta,rule,score} resource-op-defaults-set.{id,meta,rule,score}
    resource.{agent,bundle,clone,default_operations,fresh_start,group,id,meta,native_agent}
    resource.{operations,options,utilization} resource.data.{directory,may_be_empty,on,path}
    resource.health.{check,failures,interval,kill_after,start_timeout,timeout}
    shared_disk.{name,volume}
    stonith.{agent,default_operations,id,meta,operations,options}
    tag.{id,resources}
"""
MODIFY_VOLUME = "shared_disk.create.{iops,size}"
# A program takes them from the spec whenever it needs them.
READ_LATER = """
    address.target_group auto-scaling.{enabled,join_timeout_s} backup.{bucket,owner,prefix}
    cluster.size discovery.peers.{address,instance_id,name} fencing.prove
    monitoring.{cloudwatch,route_check_interval_s}
    quorum.device.token_file remote.{max,members} replace.{accept_data_loss,mode,start_timeout_s}
    resource.local_directories scheduled-events.mode shared_disk.snapshot_max_age_h
    efs.backup_max_age_h resource.data.verified
"""
# The nodes recognize each other by them, so a file that changes them is refused.
IDENTITY = "cluster.name discovery.{source,tag} secret.{name,path,source,token}"
# Refused by `checks.founding_keys` and `grow_disks`, as is `type` in corosync.transport.
FOUNDING = "corosync.links founding.maintenance node.standby shared_disk.create.{format,kind}"

SCHEMA = json.loads(Path(muster_check.__file__).with_name("spec-v1.json").read_bytes())


def expand(text):
    words = (word.rstrip("}").partition("{") for word in text.split())
    return [table + name for table, _, names in words for name in names.split(",")]


def list_keys(shape, prefix=""):
    if "$ref" in shape:
        shape = SCHEMA["$defs"][shape["$ref"].rpartition("/")[2]]
    variants = [*shape.get("anyOf", ()), *shape.get("oneOf", ()), shape.get("items")]
    keys = {key for each in variants if each for key in list_keys(each, prefix)}
    for name, below in shape.get("properties", {}).items():
        keys |= list_keys(below, f"{prefix}{name}.") or {prefix + name}
    return keys


def test_every_key_is_in_exactly_one_list():
    listed = expand(f"{COMMANDS} {MODIFY_VOLUME} {READ_LATER} {IDENTITY} {FOUNDING}")
    assert sorted(listed) == sorted(list_keys(SCHEMA))


def test_identity_is_what_a_preview_refuses():
    refused = {key for key in list_keys(SCHEMA) if key.startswith(preview._FIXED)}
    assert refused == set(expand(IDENTITY))


def describe_cluster(tables):
    spec = of_tables(tables)
    commands = [each.argv for each in build.commands(spec, facts(spec), Scope.RUNNING)]
    return commands, corosync.wanted(spec), nodes.wanted(spec, members(spec)[0].name, "", {})


def remove_key(table, path):
    for entry in table if isinstance(table, list) else [table]:
        if isinstance(entry, dict) and path[0] in entry:
            if path[1:]:
                remove_key(entry[path[0]], path[1:])
            else:
                del entry[path[0]]


def test_keys_that_are_listed_as_commands_change_the_commands():
    """For the optional keys that the recorded spec sets."""
    tables = tables_of(settings(EVERY_TABLE).for_cluster(NATIVE_UNITS).spec)
    before, changing, idle = describe_cluster(tables), set(), set()
    for key in list_keys(SCHEMA):
        remove_key(without := deepcopy(tables), key.split("."))
        try:
            if without != tables:
                (changing if describe_cluster(without) != before else idle).add(key)
        except (SettingsError, LookupError):  # the spec is invalid without it
            continue
    assert len(changing) > 30
    assert idle & set(expand(COMMANDS)) <= {"shared_disk.volume"}  # it acts through the facts
