# With [auto-scaling] in the spec, a group launches the nodes in place of aws_instance.node. The nodes
# tell it when to go on (docs/auto-scaling.md).

locals {
  auto_scaling = local.outline.spec["auto-scaling"].enabled
  groups       = local.auto_scaling ? 1 : 0
  group_name   = "muster-${var.name}"

  # What only a new instance can get. The spec is not part of it: `muster apply` changes running nodes.
  # Neither is a data volume's present size or performance; the digest has the first ones.
  # A state may hold a size below the first one, and its digest must stay: a new one replaces all nodes.
  machine = substr(sha256(jsonencode(concat(
    [
      local.image_id, var.instance_type, var.root_volume_gib, var.volume_key_arn, var.key_name, var.cloud_config, sort(var.security_group_ids),
      [
        for each in local.data_volumes :
        [min(local.first_volume.size, each.size_gib), each.path, local.first_volume.type, local.first_volume.iops, local.first_volume.throughput, each.delete_on_termination]
      ],
    ],
    [for each in local.installs : [local.checksums, local.packages, each.services]],
  ))), 0, 12)
}

# Any change of the group's tags starts a refresh, so a change of var.tags waits for the next one.
resource "terraform_data" "group_tags" {
  count = local.groups

  input            = merge(local.all_tags, { "muster:machine" = local.machine })
  triggers_replace = local.machine

  lifecycle {
    ignore_changes = [input]
  }
}

resource "aws_autoscaling_group" "this" {
  count = local.groups

  name                = local.group_name
  vpc_zone_identifier = var.subnet_ids
  min_size            = var.node_count
  desired_capacity    = var.node_count
  max_size            = 2 * var.node_count

  # The provider would refresh the instances for each new version that is named by its number.
  launch_template {
    id      = aws_launch_template.node.id
    version = "$Latest"
  }

  # The health check would terminate a fenced node. The nodes report each other instead.
  suspended_processes       = ["HealthCheck", "AZRebalance"]
  health_check_type         = "EC2"
  health_check_grace_period = 0

  # The provider suspends processes only after this wait, and a timeout would taint the group.
  wait_for_capacity_timeout = "0"

  # The last members never leave the cluster, so `destroy` cannot wait for their hooks.
  force_delete = true

  dynamic "initial_lifecycle_hook" {
    for_each = { muster-joined = "LAUNCHING", muster-leaving = "TERMINATING" }

    content {
      name                 = initial_lifecycle_hook.key
      lifecycle_transition = "autoscaling:EC2_INSTANCE_${initial_lifecycle_hook.value}"
      heartbeat_timeout    = 1800
      default_result       = "ABANDON"
    }
  }

  # One instance more than the desired capacity, however AWS rounds.
  instance_refresh {
    strategy = "Rolling"
    triggers = ["tag"]

    preferences {
      min_healthy_percentage       = 100
      max_healthy_percentage       = 101
      instance_warmup              = 0
      scale_in_protected_instances = "Wait"
      standby_instances            = "Wait"
    }
  }

  dynamic "tag" {
    for_each = terraform_data.group_tags[0].input

    content {
      key                 = tag.key
      value               = tag.value
      propagate_at_launch = false
    }
  }

  depends_on = [
    aws_cloudwatch_event_target.terminated,
    aws_iam_role_policy.node,
    aws_iam_role_policy.systems_manager,
    aws_lb_target_group.holder,
    aws_route.overlay,
    aws_secretsmanager_secret_version.token,
    aws_vpc_security_group_egress_rule.node,
    aws_vpc_security_group_ingress_rule.peer,
  ]

  lifecycle {
    # A change would replace the group, and so all nodes at once.
    ignore_changes = [initial_lifecycle_hook]

    precondition {
      condition     = var.placement != "spread" || var.node_count < 7 * length(local.zones)
      error_message = "A spread placement group holds seven instances per availability zone, and a roll needs room for one more. Use more zones, or placement = \"none\"."
    }
  }
}

# A route needs a target, and the nodes may only replace one.
resource "aws_network_interface" "first_route_target" {
  count = length(local.overlays) > 0 ? local.groups : 0

  description     = "First route target of muster cluster ${var.name}"
  subnet_id       = var.subnet_ids[0]
  security_groups = [aws_security_group.node.id]
  tags            = local.tags

  lifecycle {
    ignore_changes = [subnet_id]
  }
}

# After the loss of all nodes none is left to report the others, so a runbook does.

resource "aws_iam_role" "terminated" {
  count = local.groups

  name_prefix          = "${substr("muster-terminated-${var.name}", 0, 37)}-"
  description          = "Reports the terminated nodes of muster cluster ${var.name}"
  permissions_boundary = var.permissions_boundary_arn
  tags                 = local.tags

  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = ["events.amazonaws.com", "ssm.amazonaws.com"] }
      Condition = { StringEquals = { "aws:SourceAccount" = data.aws_caller_identity.this.account_id } }
    }]
  })
}

resource "aws_iam_role_policy" "terminated" {
  count = local.groups

  name = "muster-terminated"
  role = aws_iam_role.terminated[0].name

  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      for each in [
        {
          Sid    = "StartRunbook"
          Action = ["ssm:StartAutomationExecution"]
          Resource = [
            "${local.arn.ssm}:automation-definition/${aws_ssm_document.terminated[0].name}:*",
            "${local.arn.ssm}:document/${aws_ssm_document.terminated[0].name}",
            "${local.arn.ssm}:automation-execution/*",
          ]
        },
        {
          Sid       = "PassThisRole"
          Action    = ["iam:PassRole"]
          Resource  = [aws_iam_role.terminated[0].arn]
          Condition = { StringEquals = { "iam:PassedToService" = "ssm.amazonaws.com" } }
        },
        {
          Sid      = "Discover"
          Action   = ["autoscaling:DescribeAutoScalingGroups", "ec2:DescribeInstances"]
          Resource = ["*"]
        },
        {
          Sid      = "ReportToThisGroup"
          Action   = ["autoscaling:CompleteLifecycleAction", "autoscaling:SetInstanceHealth"]
          Resource = ["${local.arn.autoscaling}:autoScalingGroup:*:autoScalingGroupName/${local.group_name}"]
        },
      ] : merge({ Effect = "Allow" }, each)
    ]
  })
}

resource "aws_ssm_document" "terminated" {
  count = local.groups

  name          = "muster-terminated-${var.name}"
  document_type = "Automation"
  tags          = local.tags

  content = jsonencode({
    schemaVersion = "0.3"
    description   = "Has the group ${local.group_name} replace its terminated instances."
    assumeRole    = aws_iam_role.terminated[0].arn
    mainSteps = [{
      name   = "report"
      action = "aws:executeScript"
      inputs = {
        Runtime      = "python3.11"
        Handler      = "report"
        Script       = file("${path.module}/report_terminated.py")
        InputPayload = { group = local.group_name }
      }
    }]
  })
}

# The event has no tags, so this matches every instance of the region.
resource "aws_cloudwatch_event_rule" "terminated" {
  count = local.groups

  name        = "muster-terminated-${var.name}"
  description = "Replaces the nodes of muster cluster ${var.name} when all are lost"
  tags        = local.tags

  event_pattern = jsonencode({
    source      = ["aws.ec2"]
    detail-type = ["EC2 Instance State-change Notification"]
    detail      = { state = ["terminated"] }
  })
}

resource "aws_cloudwatch_event_target" "terminated" {
  count = local.groups

  rule      = aws_cloudwatch_event_rule.terminated[0].name
  target_id = "runbook"
  arn       = "${local.arn.ssm}:automation-definition/${aws_ssm_document.terminated[0].name}:$DEFAULT"
  role_arn  = aws_iam_role.terminated[0].arn
  input     = "{}"

  depends_on = [aws_iam_role_policy.terminated]
}

output "auto_scaling_group" {
  description = "The name of the nodes' Auto Scaling group; null without `[auto-scaling]` in the spec."
  value       = one(aws_autoscaling_group.this[*].name)
}
