# Changes the running nodes' data volumes along with `data_volume`. They are no resources of the state,
# so muster modifies them, with the environment's credentials.

locals {
  volume_settings = [
    for each in local.data_volumes : { size = each.size_gib, type = each.type, iops = each.iops, throughput = each.throughput }
  ]
  first_volume = one(terraform_data.first_volume[*].input)

  # Nothing has changed in the plan that first records the settings.
  modifies_volumes = [
    for index, each in data.aws_ebs_volumes.attached :
    length(each.ids) > 0 && terraform_data.first_volume[index].input.plan != local.plan_id
  ]
}

resource "terraform_data" "first_volume" {
  count = length(local.data_volumes)

  input = merge(local.volume_settings[0], { plan = local.plan_id })

  lifecycle {
    ignore_changes = [input]
  }
}

data "aws_ebs_volumes" "attached" {
  count = length(local.data_volumes)

  dynamic "filter" {
    for_each = { "tag:muster:cluster" = var.name, "attachment.device" = local.data_device, multi-attach-enabled = "false" }

    content {
      name   = filter.key
      values = [filter.value]
    }
  }
}

# It precedes the launch template, so a size that muster refuses reaches no new node. A failure taints
# it, and the next `apply` tries again.
resource "terraform_data" "grown_volumes" {
  count = length(local.data_volumes)

  triggers_replace = local.volume_settings[0]

  provisioner "local-exec" {
    interpreter = !local.modifies_volumes[0] ? null : concat(
      var.muster_command,
      ["data", "grow", "--cluster=${var.name}", "--region=${data.aws_region.this.region}"],
      [for name, value in local.volume_settings[0] : "--${name}=${value}" if value != null],
    )
    command = local.modifies_volumes[0] ? "--device=${local.data_device}" : "exit 0"
  }
}

data "aws_ebs_volumes" "of_wanted_size" {
  count = length(local.data_volumes)

  dynamic "filter" {
    for_each = { "tag:muster:cluster" = var.name, size = tostring(var.data_volume.size_gib) }

    content {
      name   = filter.key
      values = [filter.value]
    }
  }

  depends_on = [terraform_data.grown_volumes]
}

locals {
  # Without attached volumes, this is known when planning.
  volumes_of_other_size = [
    for id in flatten(data.aws_ebs_volumes.attached[*].ids) : id if !contains(flatten(data.aws_ebs_volumes.of_wanted_size[*].ids), id)
  ]
}

check "data_volume_size" {
  assert {
    condition     = length(local.volumes_of_other_size) == 0
    error_message = "These data volumes differ from size_gib, which new nodes get: ${join(", ", local.volumes_of_other_size)}. If they are larger, raise size_gib, since no volume shrinks. If they are smaller: muster data grow --cluster ${var.name} --size ${try(var.data_volume.size_gib, 0)}"
  }
}
