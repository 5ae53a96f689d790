"""The bucket for PostgreSQL's archive, in a file of its own."""

import hashlib
import re

from muster.aws import Aws, RefusedByAwsError
from muster.errors import ClientError

FILE = "archive.tf"
INPUT = "  launch_after = [aws_cloudformation_stack.archive]\n"

_TEXT = """\
# The bucket for the database's archive, which muster.toml names. It outlives `destroy`, and is
# billed until you delete it. The next `apply` finds it, and waits for `muster data restore`.

locals {
  archive_bucket = "BUCKET"
  archive_tags   = TAGS
  archive_key    = KEY
}

# muster asks S3 whether the bucket exists, with the environment's credentials.
data "external" "archive" {
  program = [
    "muster", "derive",
    "--bucket=${local.archive_bucket}", "--region=${data.aws_region.archive.region}",
  ]
}

data "aws_region" "archive" {}

# `destroy` fails at an aws_s3_bucket that is not empty. A stack can be deleted without its bucket.
resource "aws_cloudformation_stack" "archive" {
  name       = local.archive_bucket
  parameters = { Kept = data.external.archive.result.exists }
  tags       = local.archive_tags

  template_body = jsonencode({
    Description = "The archive of muster cluster CLUSTER. Deleting this stack keeps it."
    Parameters  = { Kept = { Type = "String", Description = "1 if the bucket exists" } }
    Conditions  = { IsNew = { "Fn::Equals" = [{ Ref = "Kept" }, "0"] } }

    Resources = {
      Bucket = {
        Type                = "AWS::S3::Bucket"
        Condition           = "IsNew"
        DeletionPolicy      = "Retain"
        UpdateReplacePolicy = "Retain"

        # New buckets block public access. Nodes cannot delete versions, so what they delete or
        # overwrite can be recovered for 30 days.
        Properties = {
          BucketName              = local.archive_bucket
          VersioningConfiguration = { Status = "Enabled" }

          BucketEncryption = {
            ServerSideEncryptionConfiguration = [{
              BucketKeyEnabled = true
              ServerSideEncryptionByDefault = (
                local.archive_key == null
                ? { SSEAlgorithm = "AES256" }
                : { SSEAlgorithm = "aws:kms", KMSMasterKeyID = local.archive_key }
              )
            }]
          }

          LifecycleConfiguration = {
            Rules = [{
              Status                         = "Enabled"
              NoncurrentVersionExpiration    = { NoncurrentDays = 30 }
              ExpiredObjectDeleteMarker      = true
              AbortIncompleteMultipartUpload = { DaysAfterInitiation = 7 }
            }]
          }

          Tags = [
            for key, value in merge(local.archive_tags, {
              "muster:cluster" = "CLUSTER"
              "muster:archive" = local.archive_bucket
            }) : { Key = key, Value = value }
          ]
        }
      }
    }
  })

  lifecycle {
    ignore_changes = all
  }
}
"""


def name_bucket(cluster: str, seed: str) -> str:
    """Return a name that no other account has, and that is the same for the same seed."""
    digest = hashlib.sha256(f"{seed} {cluster}".encode()).hexdigest()[:12]
    return f"muster-archive-{cluster.lower().replace('_', '-')}-{digest}"


def format_file(cluster: str, bucket: str, tags: str = "{}", key: str = "null") -> str:
    """Return the text of `FILE`. `tags` and `key` are expressions of Terraform."""
    values = {"BUCKET": bucket, "CLUSTER": cluster, "TAGS": tags, "KEY": key}
    return re.sub("|".join(values), lambda word: values[word[0]], _TEXT)


def has_bucket(aws: Aws, bucket: str) -> bool:
    """Ask S3 itself, because AWS's list of tagged resources can be late. Raises ClientError."""
    try:
        aws.call("s3", "head_bucket", Bucket=bucket, ExpectedBucketOwner=aws.account())
    except RefusedByAwsError as refused:  # the response to HEAD has only its status
        if refused.code in {"404", "NoSuchBucket"}:
            return False
        if refused.code != "403":
            raise
        raise ClientError(
            f"cannot read the bucket {bucket}",
            why="it belongs to another account, or these credentials lack s3:ListBucket",
            fix=f"check `aws sts get-caller-identity`, or rename it in {FILE} and muster.toml",
        ) from None
    return True
