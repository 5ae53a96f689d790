# Daily backups of the module's file systems. EFS's automatic ones are in a vault that denies restores.

locals {
  efs_backups    = length(local.efs_names) > 0 ? 1 : 0
  efs_arn_prefix = "arn:${data.aws_partition.this.partition}:elasticfilesystem:${data.aws_region.this.region}:${data.aws_caller_identity.this.account_id}:file-system/"
  efs_vaults     = "${local.arn.backup}:backup-vault:${local.efs_vault_prefix}*"

  efs_vault_prefix = "${substr("muster-${var.name}", 0, 39)}-"

  # A file system keeps the key that it was created with, whatever the inputs say.
  file_system_keys = compact([for each in data.aws_efs_file_system.used : each.kms_key_id])
  efs_keys         = distinct(compact(concat(local.file_system_keys, [var.efs_key_arn])))

  # Where a file system has the volumes' key, its backups must not fall back to AWS's.
  vault_keys = compact([var.efs_key_arn, one([for key in distinct(local.file_system_keys) : key if key == var.volume_key_arn])])

  # What AWS's managed policies for backups and restores allow on any key. Without it, a job can
  # complete without the data.
  efs_key_statements = [
    for each in [
      { Sid = "DescribeKeys", Action = ["kms:DescribeKey"] },
      {
        Sid       = "UseKeys"
        Action    = ["kms:Decrypt", "kms:Encrypt", "kms:GenerateDataKey", "kms:GenerateDataKeyWithoutPlaintext", "kms:ReEncryptFrom", "kms:ReEncryptTo"]
        Condition = { StringLike = { "kms:ViaService" = [for service in ["backup", "elasticfilesystem"] : "${service}.${data.aws_region.this.region}.*"] } }
      },
      { Sid = "GrantKeysToAws", Action = ["kms:CreateGrant"], Condition = { Bool = { "kms:GrantIsForAWSResource" = "true" } } },
    ] : merge(each, { Effect = "Allow", Resource = local.efs_keys }) if length(local.efs_keys) > 0
  ]
}

resource "aws_iam_role" "efs_backups" {
  count = local.efs_backups

  name_prefix          = "${substr("muster-backups-${var.name}", 0, 37)}-"
  description          = "Backups and restores of the file systems of muster cluster ${var.name}"
  permissions_boundary = var.permissions_boundary_arn
  tags                 = local.tags

  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = "backup.amazonaws.com" }
    }]
  })
}

resource "aws_iam_role_policy" "efs_backups" {
  count = local.efs_backups

  name = "muster-backups"
  role = aws_iam_role.efs_backups[0].name

  policy = jsonencode({
    Version = "2012-10-17"
    Statement = concat([
      {
        Sid      = "FindFileSystems"
        Effect   = "Allow"
        Action   = ["tag:GetResources"]
        Resource = ["*"]
      },
      {
        Sid      = "DescribeFileSystems"
        Effect   = "Allow"
        Action   = ["elasticfilesystem:DescribeFileSystems", "elasticfilesystem:DescribeTags"]
        Resource = ["${local.efs_arn_prefix}*"]
      },
      {
        Sid      = "BackUpAndRestoreThisCluster"
        Effect   = "Allow"
        Action   = ["elasticfilesystem:Backup", "elasticfilesystem:Restore"]
        Resource = [for id in values(local.efs_ids) : "${local.efs_arn_prefix}${id}"]
      },
      {
        Sid      = "UseOwnVaults"
        Effect   = "Allow"
        Action   = ["backup:CopyIntoBackupVault", "backup:DescribeBackupVault"]
        Resource = [local.efs_vaults]
      },
      {
        # A job copies the file system's tags, and fails without this.
        Sid      = "TagRecoveryPoints"
        Effect   = "Allow"
        Action   = ["backup:TagResource"]
        Resource = ["${local.arn.backup}:recovery-point:*"]
      },
    ], local.efs_key_statements)
  })
}

# A vault with backups cannot be deleted, so `destroy` leaves it, as it leaves the file system. The
# next cluster of this name gets another one.
resource "aws_cloudformation_stack" "efs_backups" {
  count = local.efs_backups

  name = "${replace("muster-${var.name}-backups", "_", "-")}-${substr(sha256(var.name), 0, 8)}"
  tags = local.tags

  parameters = {
    Vault = "${local.efs_vault_prefix}${substr(sha256(aws_iam_role.efs_backups[0].name), 0, 8)}"
    Role  = aws_iam_role.efs_backups[0].arn
  }

  template_body = jsonencode({
    Description = "Backups of the file systems of muster cluster ${var.name}. Deleting this stack keeps them."
    Parameters  = { Vault = { Type = "String" }, Role = { Type = "String" } }
    Outputs     = { Vault = { Value = { Ref = "BackupVault" } } }

    Resources = {
      BackupVault = {
        Type                = "AWS::Backup::BackupVault"
        DeletionPolicy      = "RetainExceptOnCreate" # a retry needs the name
        UpdateReplacePolicy = "Retain"

        Properties = merge({ for key in ["EncryptionKeyArn"] : key => local.vault_keys[0] if length(local.vault_keys) > 0 }, {
          BackupVaultName = { Ref = "Vault" }
          BackupVaultTags = local.tags
        })
      }

      Plan = {
        Type = "AWS::Backup::BackupPlan"

        Properties = {
          BackupPlan = {
            BackupPlanName = { Ref = "Vault" }
            BackupPlanRule = [
              {
                RuleName           = "daily"
                TargetBackupVault  = { Ref = "BackupVault" }
                ScheduleExpression = "cron(0 3 * * ? *)"
                Lifecycle          = { DeleteAfterDays = 35 }
              },
              # AWS Backup expires only by age, so the last good backup would go while new ones fail.
              {
                RuleName           = "monthly"
                TargetBackupVault  = { Ref = "BackupVault" }
                ScheduleExpression = "cron(0 3 1 * ? *)"
              },
            ]
          }
        }
      }

      Selection = {
        Type = "AWS::Backup::BackupSelection"

        Properties = {
          BackupPlanId = { Ref = "Plan" }
          BackupSelection = {
            SelectionName = "file-systems"
            IamRoleArn    = { Ref = "Role" }
            Resources     = ["arn:${data.aws_partition.this.partition}:elasticfilesystem:*:*:file-system/*"]
            Conditions    = { StringEquals = [{ ConditionKey = "aws:ResourceTag/muster:cluster", ConditionValue = var.name }] }
          }
        }
      }
    }
  })

  depends_on = [aws_iam_role_policy.efs_backups]

  # Another key would need another vault, under another name.
  lifecycle {
    ignore_changes = all
  }
}

output "efs_vault" {
  description = "The AWS Backup vault with the daily backups of the module's file systems; null without one."
  value       = one(aws_cloudformation_stack.efs_backups[*].outputs.Vault)
}

output "efs_backup_role" {
  description = "The ARN of the role for a backup or restore job of these file systems; null without one."
  value       = one(aws_iam_role.efs_backups[*].arn)
}
