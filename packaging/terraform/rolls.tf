# What precedes a change of the running nodes. The launch template depends on these steps, so until they
# succeed, neither a refresh nor a replacement gets a new image. A failure taints its step, and the next
# `apply` tries again.

data "aws_instances" "nodes" {
  instance_tags        = { "muster:cluster" = var.name }
  instance_state_names = ["pending", "running", "stopping", "stopped"]
}

locals {
  step_command = concat(var.muster_command, [
    "derive", "--cluster=${var.name}", "--region=${data.aws_region.this.region}", "--account=${data.aws_caller_identity.this.account_id}",
  ])

  has_nodes   = length(data.aws_instances.nodes.ids) > 0
  has_storage = length(local.data_volumes) > 0 || local.outline.disks.count > 0 || local.uses_efs

  awaits_rule = local.has_nodes && var.keep_deleted_volumes_days > 0
  saves_data  = (local.has_nodes && local.has_storage) || length(local.found_disks) + length(flatten(values(local.listed_efs))) > 0

  # These, and the module's file systems, may have the data of an earlier cluster.
  found_disks = concat(local.disk_volumes.named, local.derived.volumes)

  snapshot_command = concat(
    local.step_command,
    [for id in local.found_disks : "--volume=${id}"],
    [for id in values(local.efs_ids) : "--file-system=${id}"],
    [for each in aws_cloudformation_stack.efs_backups : "--vault=${each.outputs.Vault}"],
    [for each in aws_iam_role.efs_backups : "--role=${each.arn}"],
    [for id in distinct(values(local.derived.file_systems)) : "--given-file-system=${id}"],
    length(local.derived.database_directories) > 0 ? ["--database"] : [],
  )
}

# A rule that is still pending keeps nothing. A new cluster has nothing to lose, and does not wait.
resource "terraform_data" "active_rule" {
  triggers_replace = [local.machine, var.node_count]

  provisioner "local-exec" {
    interpreter = local.awaits_rule ? local.step_command : null
    command     = local.awaits_rule ? "--step=await-rule" : "exit 0"
  }
}

# A newer server may convert the data and then fail, and the old one cannot read it any more.
resource "terraform_data" "saved_data" {
  input            = local.plan_id
  triggers_replace = local.machine

  provisioner "local-exec" {
    interpreter = local.saves_data ? local.snapshot_command : null
    command     = local.saves_data ? "--step=snapshot" : "exit 0"
  }

  # The writes after the snapshot are at risk, so it comes last.
  depends_on = [terraform_data.active_rule, terraform_data.efs_ready, terraform_data.grown_volumes]

  lifecycle {
    ignore_changes = [input]

    precondition {
      condition     = local.derived.refusals == "" || !lookup(terraform_data.founding.input, "is_checked", false)
      error_message = "muster check refuses the spec:\n${local.derived.refusals}"
    }

    precondition {
      condition     = length(local.databases_on_root) == 0
      error_message = "The database in ${join(", ", local.databases_on_root)} would be on the root volume, which has no scheduled snapshots and is deleted with its instance. Set data_volume = { size_gib = 20 }, or a larger size; if the resource names a `directory`, add a `path` above that. Only new nodes get the volume: an Auto Scaling group replaces the nodes one at a time, and each copies the database."
    }
  }
}

data "aws_autoscaling_groups" "rolled" {
  count = local.groups

  filter {
    name   = "tag:muster:machine"
    values = [local.machine]
  }
}

locals {
  # An earlier `apply` has saved the data, but has ended before the group began its roll.
  is_roll_late = terraform_data.saved_data.input == local.plan_id ? false : anytrue([
    for each in data.aws_autoscaling_groups.rolled : local.has_nodes && local.has_storage && !contains(each.names, local.group_name)
  ])
}

# Those snapshots lack the writes since then. The plan after that replaces this once more, without a snapshot.
resource "terraform_data" "saved_again" {
  triggers_replace = local.is_roll_late ? local.plan_id : ""

  provisioner "local-exec" {
    interpreter = local.is_roll_late ? local.snapshot_command : null
    command     = local.is_roll_late ? "--step=snapshot" : "exit 0"
  }

  depends_on = [terraform_data.saved_data]
}
