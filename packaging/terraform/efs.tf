# The file systems of the spec's [[efs]] tables. Like a shared disk, a file system outlives its cluster,
# and the next cluster of that name finds it by its tags.

locals {
  efs_names = toset(local.outline.efs.created)
  uses_efs  = length(local.efs_names) + length(local.outline.efs.given) > 0

  # Id -> name in the spec, for every file system with this cluster's tags. The tagging API can be hours
  # late, so it is only the fallback. No for_each may depend on this list: the cluster's name can be
  # unknown when planning (ADR 82).
  tagged_efs  = local.current_efs == "null" ? tomap(local.indexed_efs) : tomap(jsondecode(local.current_efs))
  current_efs = concat(data.external.efs[*].result.json, ["null"])[0]
  indexed_efs = {
    for each in flatten(data.aws_resourcegroupstaggingapi_resources.efs[*].resource_tag_mapping_list) :
    basename(each.resource_arn) => each.tags["muster:efs"]
  }
  listed_efs = { for name in local.efs_names : name => [for id, tagged in local.tagged_efs : id if tagged == name] }
  efs_tags   = { for name in local.efs_names : name => { "muster:cluster" = var.name, "muster:efs" = name } }

  efs_ids = { for name, stack in aws_cloudformation_stack.efs : name => stack.outputs.FileSystem }

  # By position, because the zones of new subnets are unknown when planning.
  mount_targets = {
    for pair in setproduct(local.efs_names, range(length(var.subnet_ids))) : "${pair[0]}/${pair[1]}" => { name = pair[0], index = pair[1] }
  }
}

# The answer is null if only the provider has credentials for the account.
data "external" "efs" {
  count = length(local.efs_names) > 0 ? 1 : 0

  program = concat(var.muster_command, [
    "derive", "--efs=${var.name}", "--region=${data.aws_region.this.region}", "--account=${data.aws_caller_identity.this.account_id}",
  ])
}

data "aws_resourcegroupstaggingapi_resources" "efs" {
  count = local.keeps_data ? 1 : 0

  resource_type_filters = ["elasticfilesystem:file-system"]

  tag_filter {
    key    = "muster:cluster"
    values = [var.name]
  }

  tag_filter {
    key = "muster:efs"
  }
}

# `destroy` would delete an aws_efs_file_system with its data, and prevent_destroy would block every
# `destroy`. A stack can be deleted without its file system.
resource "aws_cloudformation_stack" "efs" {
  for_each = local.efs_names

  # The digest separates names that differ only in characters that a stack's name cannot have.
  name       = "${substr(replace("muster-${var.name}-efs-${each.key}", "/[^A-Za-z0-9]/", "-"), 0, 100)}-${substr(sha256("${var.name}/${each.key}"), 0, 8)}"
  parameters = { Kept = concat(local.listed_efs[each.key], ["none"])[0] }
  tags       = local.tags

  template_body = jsonencode({
    Description = "File system ${each.key} of muster cluster ${var.name}. Deleting this stack keeps it."
    Parameters  = { Kept = { Type = "String", Description = "The file system of an earlier cluster, or none" } }
    Conditions  = { IsNew = { "Fn::Equals" = [{ Ref = "Kept" }, "none"] } }
    Outputs     = { FileSystem = { Value = { "Fn::If" = ["IsNew", { Ref = "FileSystem" }, { Ref = "Kept" }] } } }

    Resources = {
      FileSystem = {
        Type                = "AWS::EFS::FileSystem"
        Condition           = "IsNew"
        DeletionPolicy      = "Retain"
        UpdateReplacePolicy = "Retain"

        Properties = merge({ for key in ["KmsKeyId"] : key => var.efs_key_arn if var.efs_key_arn != null }, {
          Encrypted    = true
          BackupPolicy = { Status = "ENABLED" }
          # With bursting throughput, a small file system is limited to 1 MiB/s once its credits are used.
          ThroughputMode = "elastic"
          FileSystemTags = [for key, value in merge(local.all_tags, { "muster:efs" = each.key }) : { Key = key, Value = value }]
        })
      }
    }
  })

  # Its conditions pass before anything is created that would stay.
  depends_on = [aws_security_group.efs]

  lifecycle {
    # An update could replace the file system with an empty one. It would also make the id unknown
    # when planning, and so replace the mount targets.
    ignore_changes = all

    precondition {
      condition     = length(local.listed_efs[each.key]) < 2
      error_message = "Several file systems are tagged as ${each.key} of this cluster: ${join(", ", local.listed_efs[each.key])}. AWS can take a while to list a change. Remove the tag from all but one: aws efs untag-resource --tag-keys muster:efs --resource-id ID"
    }
  }
}

resource "aws_security_group" "efs" {
  count = length(local.efs_names) > 0 ? 1 : 0

  name_prefix = "muster-${var.name}-efs-"
  description = "Mount targets of muster cluster ${var.name}"
  vpc_id      = aws_security_group.node.vpc_id
  tags        = local.tags

  lifecycle {
    precondition {
      condition     = length(local.zones) == length(var.subnet_ids)
      error_message = "A file system has one mount target in each availability zone. Name only one subnet of each zone in subnet_ids."
    }
  }
}

resource "aws_vpc_security_group_ingress_rule" "efs" {
  count = length(aws_security_group.efs)

  security_group_id            = aws_security_group.efs[0].id
  referenced_security_group_id = aws_security_group.node.id
  description                  = "NFS from the nodes"
  ip_protocol                  = "tcp"
  from_port                    = 2049
  to_port                      = 2049
  tags                         = local.tags
}

# An error quotes the first line.
resource "aws_efs_mount_target" "this" { # If the file system was just deleted, AWS still lists it: destroy, and apply later.
  for_each = local.mount_targets

  file_system_id  = local.efs_ids[each.value.name]
  subnet_id       = var.subnet_ids[each.value.index]
  security_groups = [aws_security_group.efs[0].id]

  # Replacing it would hang the mounts of its zone.
  lifecycle {
    ignore_changes = [subnet_id]
  }
}

# Through a mount target, so that `destroy` does not ask for a file system that was deleted.
data "aws_efs_file_system" "used" {
  for_each = local.efs_names

  file_system_id = aws_efs_mount_target.this["${each.key}/0"].file_system_id
}

locals {
  untagged_efs = {
    for name, used in data.aws_efs_file_system.used : name => used.id
    if anytrue([for key, value in local.efs_tags[name] : lookup(used.tags, key, "") != value])
  }
}

# If the tagging API has missed a file system, the stack has made an empty one. No node may start on that.
data "aws_efs_file_system" "only" { # Two file systems have this cluster's tags. Remove them from the new, empty one; then destroy and apply.
  for_each = local.efs_tags

  file_system_id = lookup(local.untagged_efs, each.key, null)
  tags           = contains(keys(local.untagged_efs), each.key) ? null : each.value
}

locals {
  subnet_zones = zipmap(var.subnet_ids, data.aws_subnet.node[*].availability_zone)

  # A new mount target's zone is unknown when planning, but that of its subnet is not.
  zones_without_target = distinct(flatten([
    for name in local.efs_names : setsubtract(local.zones, [
      for key, target in aws_efs_mount_target.this :
      contains(keys(local.subnet_zones), target.subnet_id) ? local.subnet_zones[target.subnet_id] : target.availability_zone_name
      if local.mount_targets[key].name == name
    ])
  ]))
}

# The launch template depends on this, so no node starts before it can mount.
resource "terraform_data" "efs_ready" {
  count = local.uses_efs ? 1 : 0

  depends_on = [aws_efs_mount_target.this, aws_vpc_security_group_ingress_rule.efs, data.aws_efs_file_system.only]

  lifecycle {
    precondition {
      condition     = length(local.untagged_efs) == 0
      error_message = "The cluster uses a file system without its tags, which the next cluster would not find. To change to the one that has the tags, destroy and apply; that deletes no file system. AWS can take hours to list moved tags, so if this error returns, do that later. To keep this one, move the tags back: ${join("; ", [for name, id in local.untagged_efs : "aws efs tag-resource --resource-id ${id} --tags Key=muster:cluster,Value=${var.name} Key=muster:efs,Value=${name}"])}"
    }

    precondition {
      condition     = length(local.zones_without_target) == 0
      error_message = "EFS would have no mount target in ${join(", ", local.zones_without_target)}: mount targets stay in their zones, and belong to positions in subnet_ids. Restore the list. You can add subnets at its end, and remove them there."
    }

    precondition {
      condition     = alltrue([for name, id in local.derived.efs_ids : id == local.efs_ids[name] if contains(local.efs_names, name)])
      error_message = "[efs-ids] in the spec names another file system than the one with this cluster's tags. Remove that table, or copy the output efs_ids into it."
    }
  }
}

# The module changes nothing about a file system that the spec names. Each mount target has an interface.
data "aws_network_interfaces" "given_efs" {
  for_each = {
    for pair in setproduct(local.outline.efs.given, range(length(var.subnet_ids))) : "${pair[0]}/${pair[1]}" => { name = pair[0], index = pair[1] }
  }

  dynamic "filter" {
    for_each = {
      vpc-id            = var.vpc_id
      availability-zone = data.aws_subnet.node[each.value.index].availability_zone
      description       = "*${lookup(local.derived.file_systems, each.value.name, "none")}*"
    }

    content {
      name   = filter.key
      values = [filter.value]
    }
  }

  depends_on = [var.launch_after]
}

# Nodes stay in their zone when it is removed from subnet_ids.
data "aws_instances" "efs_clients" {
  for_each = { for key, zones in { all = ["*"], served = local.zones } : key => zones if length(local.efs_names) > 0 }

  instance_tags        = { "muster:cluster" = var.name }
  instance_state_names = ["pending", "running", "stopping", "stopped"]

  filter {
    name   = "availability-zone"
    values = each.value
  }
}

locals {
  unused_efs = [for id, name in local.tagged_efs : "${id} (${name})" if !contains(local.efs_names, name)]
  unreachable_efs = [
    for key, found in data.aws_network_interfaces.given_efs :
    "${dirname(key)} in ${data.aws_subnet.node[basename(key)].availability_zone}" if length(found.ids) == 0
  ]
  stranded_nodes = flatten([
    for key, found in data.aws_instances.efs_clients : setsubtract(found.ids, data.aws_instances.efs_clients["served"].ids)
  ])
}

check "efs" {
  assert {
    condition     = length(local.unused_efs) == 0
    error_message = "The spec no longer uses these file systems of the cluster, which keep their data: ${join(", ", local.unused_efs)}. To use one, give [[efs]] the name in parentheses. To delete one: aws efs delete-file-system --file-system-id ID"
  }

  assert {
    condition     = length(local.unreachable_efs) == 0
    error_message = "The module found no mount target for ${join(", ", local.unreachable_efs)}, so nodes there cannot mount it. Create one, and allow TCP 2049 from the output security_group_id."
  }

  assert {
    condition     = length(local.stranded_nodes) == 0
    error_message = "subnet_ids no longer has the zone of ${join(", ", local.stranded_nodes)}, so these nodes lose their EFS mount target. Put them in standby before you apply, and then replace them."
  }
}

output "efs_ids" {
  description = "The ids of the file systems that the module provides for `[[efs]]`, by name."
  value       = local.efs_ids
}
