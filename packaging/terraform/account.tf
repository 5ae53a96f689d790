# The owner's tags and keys, for what the provider does not create itself (ADR 95).

variable "bucket_key_arn" {
  description = "A customer managed KMS key for the files of `install`. The nodes may also use it for the spec's archive and backups, and `archive.tf` of `muster init` gives it to a new bucket."
  type        = string
  default     = null

  validation {
    condition     = var.bucket_key_arn == null || can(regex("^arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[a-z0-9-]+$", var.bucket_key_arn))
    error_message = "Expected the ARN of a key, not an alias: IAM policies cannot name an alias."
  }
}

data "aws_default_tags" "this" {}

locals {
  # The provider adds its default_tags to neither a group nor what a launch template launches.
  all_tags = merge(data.aws_default_tags.this.tags, local.tags)

  # The PostgreSQL agent creates its secret with this key. Another account's is only for the token.
  login_key_tags = var.secret_key_arn == null ? {} : {
    for each in local.key_statements.secret : "muster:secret-key" => var.secret_key_arn
    if each.Sid == "EncryptDatabaseLogin" && startswith(var.secret_key_arn, "${local.arn.kms}:")
  }

  bucket_key_statements = [
    for arn in compact([var.bucket_key_arn]) : {
      Sid       = "UseBucketKey"
      Effect    = "Allow"
      Action    = ["kms:Decrypt", "kms:GenerateDataKey"]
      Resource  = arn
      Condition = { StringLike = { "kms:ViaService" = "s3.${data.aws_region.this.region}.*" } }
    }
  ]
}

output "tags" {
  description = "The tags of the cluster's resources, including the provider's `default_tags`."
  value       = local.all_tags
}

output "bucket_key_arn" {
  description = "The input of this name, for buckets beside the module."
  value       = var.bucket_key_arn
}
