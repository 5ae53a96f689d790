# A root volume can hold files that nobody knew of. EC2 itself moves it to the Recycle Bin when its
# instance is terminated, and deletes it later (ADR 89).

variable "keep_deleted_volumes_days" {
  description = "Keeps the cluster's deleted volumes, such as a replaced node's root volume, in the Recycle Bin for 1 to 7 days, during which they are billed. 0 deletes them at once."
  type        = number
  default     = 7
  nullable    = false

  validation {
    condition     = contains(range(8), var.keep_deleted_volumes_days)
    error_message = "Expected 0 to 7 whole days; the Recycle Bin keeps no volume longer."
  }
}

# No node depends on it: an account's first rule can take 30 minutes to become active.
resource "aws_rbin_rule" "volumes" {
  for_each = toset(var.keep_deleted_volumes_days > 0 ? ["EBS_VOLUME"] : [])

  description   = "Deleted volumes of muster cluster ${var.name}"
  resource_type = each.key
  tags          = local.tags

  resource_tags {
    resource_tag_key   = "muster:cluster"
    resource_tag_value = var.name
  }

  retention_period {
    retention_period_value = var.keep_deleted_volumes_days
    retention_period_unit  = "DAYS"
  }

  timeouts {
    create = "60m"
  }
}

# `destroy` removes this before the rule, and so deletes the rule after the last root volume.
# After a failure both stay, for the nodes that the next `destroy` terminates.
resource "terraform_data" "rule_in_use" {
  input = var.keep_deleted_volumes_days > 0 ? local.step_command : []

  provisioner "local-exec" {
    when        = destroy
    interpreter = length(self.input) > 0 ? self.input : null
    command     = length(self.input) > 0 ? "--step=await-deletions" : "exit 0"
  }

  depends_on = [aws_rbin_rule.volumes]
}
