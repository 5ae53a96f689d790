# Changes from a workstation or a pipeline: `muster apply --cluster NAME` and the like.

variable "remote_operations" {
  description = "Creates the document and a policy for `muster apply --cluster` and the like. Whoever has that policy is root on the nodes."
  type        = bool
  default     = false
  nullable    = false

  validation {
    condition     = !var.remote_operations || var.systems_manager
    error_message = "remote_operations needs systems_manager = true."
  }
}

variable "apply_spec" {
  description = "If set, `apply` gives `spec_file` to the running cluster, and ends when that is healthy. It runs muster with the environment's credentials."
  type = object({
    timeout       = optional(string, "20m")
    allow_restart = optional(bool, false)
  })
  default = null

  validation {
    condition     = var.apply_spec == null || (var.remote_operations && var.spec_file != null)
    error_message = "apply_spec needs spec_file and remote_operations = true."
  }

  validation {
    condition     = var.apply_spec == null || can(regex("^[1-9][0-9]{0,4}[smh]$", var.apply_spec.timeout))
    error_message = "apply_spec.timeout is a duration such as 90s, 20m or 1h."
  }
}

resource "aws_ssm_document" "operate" {
  count = var.remote_operations ? 1 : 0

  name          = "muster-operate-${var.name}"
  document_type = "Command"
  content       = file("${path.module}/files/operate-document.json")
  tags          = local.tags
}

# Attached to nobody: see the output operator_policy_arn.
resource "aws_iam_policy" "operator" {
  count = var.remote_operations ? 1 : 0

  name_prefix = "muster-${var.name}-operator-"
  description = "Changes muster cluster ${var.name}. Equals root on its nodes."
  tags        = local.tags

  # A restored volume gets the key of the present one.
  policy = jsonencode(merge(local.operator_policy, {
    Statement = concat(local.operator_policy.Statement, local.volume_key_statements)
  }))
}

locals {
  operator_policy = jsondecode(replace(replace(replace(replace(
    file("${path.module}/files/operate-policy.json"),
    "arn:aws:", "arn:${data.aws_partition.this.partition}:"),
    "REGION", data.aws_region.this.region),
    "ACCOUNT", data.aws_caller_identity.this.account_id),
  "NAME", var.name))
}

# A failure taints this resource, so the next `apply` tries again. muster itself waits for instances.
resource "terraform_data" "applied_spec" {
  count = var.apply_spec == null ? 0 : 1

  triggers_replace = [filesha256(var.spec_file)]

  # The nodes, and what a new address or resource of the spec needs.
  depends_on = [
    aws_autoscaling_group.this,
    aws_iam_role_policy.node,
    aws_iam_role_policy.systems_manager,
    aws_launch_template.node,
    aws_lb_listener.this,
    aws_route.overlay,
    aws_ssm_document.inspect,
    aws_ssm_document.operate,
    aws_vpc_security_group_ingress_rule.client,
    aws_vpc_security_group_ingress_rule.from_load_balancer,
    aws_vpc_security_group_ingress_rule.peer,
    aws_vpc_security_group_ingress_rule.target_port,
  ]

  # `command` is the interpreter's last argument: no shell is involved.
  provisioner "local-exec" {
    interpreter = concat(var.muster_command, ["wait", "--progress"], local.operation_options)
    command     = "--for=formed"
  }

  provisioner "local-exec" {
    interpreter = concat(
      var.muster_command,
      ["apply", "--wait"],
      var.apply_spec.allow_restart ? ["--allow-restart"] : [],
      local.operation_options,
    )
    command = abspath(var.spec_file)
  }
}

locals {
  operation_options = [
    "--cluster=${var.name}",
    "--region=${data.aws_region.this.region}",
    "--timeout=${try(var.apply_spec.timeout, "")}",
  ]
}

output "operator_policy_arn" {
  description = "The policy for users and pipelines that change the cluster; null without `remote_operations`."
  value       = one(aws_iam_policy.operator[*].arn)
}
