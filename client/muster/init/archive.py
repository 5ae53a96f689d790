"""The bucket for PostgreSQL's archive, in a file of its own."""

import hashlib
import re

FILE = "archive.tf"
INPUT = "  launch_after = [aws_cloudformation_stack.archive]\n"

_TEXT = """\
# The bucket for the database's archive, which muster.toml names. It outlives `destroy`, and is
# billed until you delete it. The next `apply` finds it, and the new cluster restores the database.

locals {
  archive_bucket = "BUCKET"
  kept_buckets   = data.aws_resourcegroupstaggingapi_resources.archive.resource_tag_mapping_list
}

data "aws_resourcegroupstaggingapi_resources" "archive" {
  resource_type_filters = ["s3"]

  tag_filter {
    key    = "muster:archive"
    values = [local.archive_bucket]
  }
}

# `destroy` fails at an aws_s3_bucket that is not empty. A stack can be deleted without its bucket.
resource "aws_cloudformation_stack" "archive" {
  name       = local.archive_bucket
  parameters = { Kept = length(local.kept_buckets) }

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

        # New buckets are encrypted, and block public access. Nodes cannot delete versions, so what
        # they delete or overwrite can be recovered for 30 days.
        Properties = {
          BucketName              = local.archive_bucket
          VersioningConfiguration = { Status = "Enabled" }

          LifecycleConfiguration = {
            Rules = [{
              Status                         = "Enabled"
              NoncurrentVersionExpiration    = { NoncurrentDays = 30 }
              ExpiredObjectDeleteMarker      = true
              AbortIncompleteMultipartUpload = { DaysAfterInitiation = 7 }
            }]
          }

          Tags = [
            { Key = "muster:cluster", Value = "CLUSTER" },
            { Key = "muster:archive", Value = local.archive_bucket },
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


def format_file(cluster: str, bucket: str) -> str:
    """Return the text of `FILE`."""
    return re.sub("BUCKET|CLUSTER", lambda word: bucket if word[0] == "BUCKET" else cluster, _TEXT)
