# A data volume for each node. EC2 creates it from the launch template, and the node formats and mounts
# it. It is no resource of the state, so no plan can detach or delete it.

locals {
  data_device  = "/dev/sdf"
  data_volumes = var.data_volume == null ? [] : [var.data_volume]
  snapshots    = [for each in local.data_volumes : each.snapshots if each.snapshots.keep > 0]

  # bootcmd runs at every boot, before musterd, and holds up the boot. runcmd outlasts a longer outage
  # of EC2 at the first one.
  mounts = {
    for stage, seconds in { bootcmd = 60, runcmd = 3000 } : stage => [
      for each in local.data_volumes : ["/usr/libexec/muster/muster-data-volume", "--timeout=${seconds}", local.data_device, each.path]
    ]
  }

  # With `install`, the program is missing at the first boot, and install.sh runs it instead.
  mount_guard = flatten([for _ in local.installs : ["sh", "-c", "[ ! -x \"$0\" ] || exec \"$0\" \"$@\""]])

  mount_commands = {
    for stage, commands in local.mounts : stage => concat(
      [for command in commands : concat(local.mount_guard, command)],
      merge({ (stage) = [] }, var.cloud_config)[stage],
    ) if length(commands) > 0
  }
}

resource "aws_iam_role" "snapshots" {
  count = length(local.snapshots)

  name_prefix          = "${substr("muster-snapshots-${var.name}", 0, 37)}-"
  description          = "Snapshots of muster cluster ${var.name}"
  permissions_boundary = var.permissions_boundary_arn
  tags                 = local.tags

  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = "dlm.amazonaws.com" }
      Condition = { StringEquals = { "aws:SourceAccount" = data.aws_caller_identity.this.account_id } }
    }]
  })
}

resource "aws_iam_role_policy" "snapshots" {
  count = length(local.snapshots)

  name = "muster-snapshots"
  role = aws_iam_role.snapshots[0].name

  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      for each in concat(
        [
          {
            Sid      = "Discover"
            Action   = ["ec2:DescribeInstances", "ec2:DescribeSnapshots", "ec2:DescribeVolumes"]
            Resource = ["*"]
          },
          {
            Sid       = "SnapshotThisCluster"
            Action    = ["ec2:CreateSnapshot", "ec2:CreateSnapshots"]
            Resource  = ["${local.arn.ec2}:instance/*", "${local.arn.ec2}:volume/*"]
            Condition = local.tagged
          },
          {
            Sid      = "CreateSnapshots"
            Action   = ["ec2:CreateSnapshot", "ec2:CreateSnapshots", "ec2:CreateTags"]
            Resource = ["arn:${data.aws_partition.this.partition}:ec2:${data.aws_region.this.region}::snapshot/*"]
          },
          {
            Sid       = "DeleteExpiredSnapshots"
            Action    = ["ec2:DeleteSnapshot"]
            Resource  = ["arn:${data.aws_partition.this.partition}:ec2:${data.aws_region.this.region}::snapshot/*"]
            Condition = local.tagged
          },
        ],
        local.volume_key_statements,
      ) : merge({ Effect = "Allow" }, each)
    ]
  })
}

# It targets instances, not volumes: a kept volume of a former node would get new snapshots of old data.
# Retention by count never deletes the newest snapshot, as retention by age could.
resource "aws_dlm_lifecycle_policy" "snapshots" {
  count = length(local.snapshots)

  description        = "Data volumes of muster cluster ${var.name}"
  execution_role_arn = aws_iam_role.snapshots[0].arn
  tags               = local.tags

  policy_details {
    resource_types = ["INSTANCE"]
    target_tags    = { "muster:cluster" = var.name }

    parameters {
      exclude_boot_volume = true
    }

    schedule {
      name      = "data"
      copy_tags = true

      variable_tags = { instance-id = "$(instance-id)" }

      create_rule {
        interval      = local.snapshots[0].every_hours
        interval_unit = "HOURS"
        times         = [local.snapshots[0].at]
      }

      retain_rule {
        count = local.snapshots[0].keep
      }
    }
  }

  depends_on = [aws_iam_role_policy.snapshots]
}

check "database_volume" {
  assert {
    condition = alltrue([
      for directory in local.derived.database_directories : anytrue([
        for volume in local.data_volumes : startswith("${directory}/", "${volume.path}/")
      ])
    ])
    error_message = "The database is on the root volume, which is deleted with its instance. Set data_volume, and keep the resource's directory below its path."
  }
}
