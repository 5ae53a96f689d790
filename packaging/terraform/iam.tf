# The nodes' role. Its policy is the output of `muster policy` for the spec, less the right to create a
# secret that the module creates.

data "aws_partition" "this" {}

data "aws_region" "this" {}

data "aws_caller_identity" "this" {}

locals {
  arn = {
    for service in ["autoscaling", "backup", "ec2", "kms", "ssm"] :
    service => "arn:${data.aws_partition.this.partition}:${service}:${data.aws_region.this.region}:${data.aws_caller_identity.this.account_id}"
  }

  tagged = { StringEquals = { "aws:ResourceTag/${local.discovery.tag}" = var.name } }

  # The keys are not passed to muster: an ARN from the same apply would defer the spec's check.
  key_arns = { volumes = compact([var.volume_key_arn]), secret = compact([var.secret_key_arn]), topics = var.topic_key_arns }
  key_statements = {
    for use, arns in local.key_arns :
    use => [for each in local.derived.key_statements[use] : merge(each, { Resource = arns }) if length(arns) > 0]
  }
  volume_key_statements = local.key_statements.volumes
}

resource "aws_iam_role" "node" {
  # At most 38 characters.
  name_prefix          = "${substr("muster-${var.name}", 0, 37)}-"
  description          = "Nodes of muster cluster ${var.name}"
  permissions_boundary = var.permissions_boundary_arn
  tags                 = local.tags

  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = "ec2.${data.aws_partition.this.partition == "aws-cn" ? "amazonaws.com.cn" : "amazonaws.com"}" }
    }]
  })
}

resource "aws_iam_role_policy" "node" {
  name = "muster-node"
  role = aws_iam_role.node.name

  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = concat(local.derived.statements, local.bucket_key_statements, values(local.key_statements)...)
  })

  lifecycle {
    precondition {
      condition     = var.secret_key_arn == null || local.outline.secret.source == "secretsmanager"
      error_message = "The spec does not read the token from Secrets Manager. Remove secret_key_arn."
    }
  }
}

resource "aws_iam_role_policy" "systems_manager" {
  count = var.systems_manager ? 1 : 0

  name   = "muster-ssm-agent"
  role   = aws_iam_role.node.name
  policy = replace(file("${path.module}/files/ssm-agent-policy.json"), "arn:aws:ec2:REGION:ACCOUNT", local.arn.ec2)
}

resource "aws_iam_role_policy_attachment" "node" {
  for_each = var.iam_role_policies

  role       = aws_iam_role.node.name
  policy_arn = each.value
}

resource "aws_iam_instance_profile" "node" {
  name = aws_iam_role.node.name
  role = aws_iam_role.node.name
  tags = local.tags

  depends_on = [aws_iam_role_policy_attachment.node]
}

check "secret_key" {
  assert {
    condition = (
      var.secret_key_arn != null || local.outline.secret.source != "secretsmanager" || !startswith(local.outline.secret.name, "arn:")
      || strcontains(local.outline.secret.name, ":${data.aws_caller_identity.this.account_id}:")
    )
    error_message = "The secret belongs to another account, so nodes can read it only with its customer managed key. Set secret_key_arn, and allow the nodes' role in the policies of the secret and the key."
  }
}

check "agent_permissions" {
  assert {
    condition     = length(local.derived.uncovered) == 0 || length(var.iam_role_policies) > 0
    error_message = "muster cannot derive the permissions of ${join(", ", local.derived.uncovered)}. Grant them with iam_role_policies."
  }
}
