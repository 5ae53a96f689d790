# The cluster token. The first node would create it otherwise, and it would outlive `destroy`.

locals {
  creates_token = local.outline.creates_token
  token_label   = "terraform"

  token_source = local.outline.secret.source == "secretsmanager" ? "name = \"${local.outline.secret.name}\"" : "source = \"${local.outline.secret.source}\""
}

# Not part of terraform_data.founding, whose record in an existing state cannot gain a key.
resource "terraform_data" "token_source" {
  input = local.token_source

  lifecycle {
    ignore_changes = [input]

    postcondition {
      condition     = self.input == local.token_source
      error_message = "[secret] of a running cluster cannot be changed: new nodes could not join, and a secret that the module created would be deleted. Restore ${self.input} in that table. If you have already changed it on every node, apply with -replace for this resource."
    }
  }
}

resource "aws_secretsmanager_secret" "token" {
  count = local.creates_token ? 1 : 0

  name        = "musterd/${var.name}"
  description = "The token of muster cluster ${var.name}"
  kms_key_id  = var.secret_key_arn
  tags        = local.tags

  # A secret that awaits deletion blocks its name for the next cluster.
  recovery_window_in_days = 0
}

resource "aws_secretsmanager_secret_version" "token" {
  count = local.creates_token ? 1 : 0

  secret_id = aws_secretsmanager_secret.token[0].id

  # mst1_VALUE_CHECK in base64url, written once and stored in neither plan nor state. HCL has no
  # bytes, so the value is 32 random characters of base64 (192 bits); uuid() is the system's CSPRNG.
  secret_string_wo_version = 1
  secret_string_wo = one([
    for value in [substr(base64sha256("${uuid()}${uuid()}"), 0, 32)] :
    replace(replace("mst1_${trimsuffix(base64encode(value), "=")}_${substr(base64sha256(value), 0, 6)}", "+", "-"), "/", "_")
  ])

  # A rotation takes AWSCURRENT away, and AWS deletes versions without a label. The next apply would
  # then write a new token.
  version_stages = ["AWSCURRENT", local.token_label]

  lifecycle {
    ignore_changes = [version_stages]
  }
}

# A state may hold a version without the label. Adding it here would also make that version current again.
check "token_version" {
  assert {
    condition = alltrue([for each in aws_secretsmanager_secret_version.token : contains(each.version_stages, local.token_label)])
    error_message = join("", [
      for each in aws_secretsmanager_secret_version.token :
      "After a rotation AWS may delete the token's first version, and apply would then overwrite the token. Keep it: aws secretsmanager update-secret-version-stage --secret-id musterd/${var.name} --version-stage ${local.token_label} --move-to-version-id ${each.version_id}"
    ])
  }
}
