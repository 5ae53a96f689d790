# For a trial without an image of your own: each node downloads muster's package from a private bucket
# at its first boot, and runs the script that Packer would have run.

variable "install" {
  description = "Installs the local .deb or .rpm `package` on each new node, with the Systems Manager agent and the distribution's `packages`. Then runs `script`, and disables the units `services`. Without `image_id` it starts from the stock image of `base`, such as rhel-9, which the package's name implies. `ssm_agent_key` is a file that replaces AWS's public key. A change acts like a new image."
  type = object({
    package       = string
    packages      = optional(list(string), [])
    services      = optional(list(string), [])
    script        = optional(string)
    base          = optional(string)
    ssm_agent_key = optional(string)
  })
  default = null

  validation {
    condition     = var.install == null ? true : alltrue([for path in [var.install.package, var.install.script, var.install.ssm_agent_key] : try(fileexists(path), false) if path != null])
    error_message = "package, script and ssm_agent_key must be the paths of files."
  }

  validation {
    condition     = var.install == null || can(regex("(\\+deb1[23]_(amd64|arm64)\\.deb|\\.el(8|10)\\.(x86_64|aarch64)\\.rpm)$", var.install.package))
    error_message = "package must have the name that `make deb` or `make rpm` gave it, which tells its release and processor."
  }

  validation {
    condition     = var.install == null ? true : alltrue([for name in concat(var.install.packages, var.install.services) : can(regex("^[\\w@][\\w.+:=~@/-]*$", name))])
    error_message = "packages and services must be names, one in each string."
  }

  validation {
    condition = var.install == null ? true : var.install.base == null ? true : strcontains(
      basename(var.install.package),
      lookup({ debian-12 = "+deb12_", debian-13 = "+deb13_", rhel-8 = ".el8.", rhel-9 = ".el8.", rhel-10 = ".el10." }, var.install.base, "/"),
    )
    error_message = "base must fit the package: debian-12, debian-13, rhel-8 or rhel-9 (both el8), or rhel-10."
  }
}

locals {
  installs = var.install == null ? [] : [var.install]

  platforms = [
    for each in local.installs : {
      base         = coalesce(each.base, { deb12 = "debian-12", deb13 = "debian-13", el8 = "rhel-9", el10 = "rhel-10" }[regex("(deb1[23]|el8|el10)[._]\\w+\\.\\w+$", each.package)[0]])
      architecture = can(regex("(arm64\\.deb|aarch64\\.rpm)$", each.package)) ? "arm64" : "x86_64"
    }
  ]
  stock_images = [
    for each in local.platforms : merge(each, jsondecode(file("${path.module}/files/base-images.json"))[each.base]) if var.image_id == null
  ]
  image_id = one(concat(terraform_data.stock_image[*].input, [for id in [var.image_id] : id if id != null]))

  # The user's, and those that the spec's file systems need.
  packages = flatten([
    for each in local.installs :
    [each.packages, [for name in local.outline.packages[substr(each.package, -3, 3)] : name if !contains(each.packages, name)]]
  ])

  # Name in the bucket and on the node -> local path.
  uploads = merge([
    for each in local.installs : merge(
      {
        "muster.${substr(each.package, -3, 3)}" = each.package
        "provision.sh"                          = "${path.module}/files/provision.sh"
        "prepare-packages.sh"                   = "${path.module}/files/prepare-packages.sh"
        "fetch-ssm-agent.sh"                    = "${path.module}/files/fetch-ssm-agent.sh"
        "ssm-agent-key.asc"                     = coalesce(each.ssm_agent_key, "${path.module}/files/ssm-agent-key.asc")
      },
      { for name in ["script"] : name => each.script if each.script != null },
    )
  ]...)
  checksums = { for name, path in local.uploads : name => filesha256(path) }

  install_folder = "/var/lib/muster-install"
  install_settings = [
    for each in local.installs : {
      REGION    = data.aws_region.this.region
      URL       = "https://${aws_s3_bucket.install[0].bucket}.s3.${data.aws_region.this.region}.${data.aws_partition.this.dns_suffix}"
      PACKAGE   = "${local.install_folder}/muster.${substr(each.package, -3, 3)}"
      PACKAGES  = join(" ", local.packages)
      SERVICES  = join(" ", each.services)
      SCRIPT    = each.script == null ? "" : "${local.install_folder}/script"
      SSM_AGENT = var.systems_manager ? "yes" : "no"
      DRIVERS   = "no"
      MOUNT     = join(" ", flatten(local.mounts.bootcmd))
    }
  ]

  # cloud-init writes its files once and syncs none, so an early power cut would leave them empty for good.
  # The manifest outlives the package: a member from which muster was removed must not install it again.
  rewrite_files = "[ -e /usr/sbin/musterd ] || [ -e /etc/muster-image.json ] || [ -e ${local.install_folder}/started ] || (cd /var/lib/cloud/instance/sem && rm -f config_write_files* config_runcmd config_ssh config_apt_configure)"

  # The beginning of these lists in the cloud-config. The spec's file belongs to the group musterd.
  install_steps = merge([
    for settings in local.install_settings : {
      # Debian 12's cloud-init fails at every boot if a power cut has emptied its record of the host name.
      bootcmd = [["sync", "--file-system", "/etc", "/var"], ["groupadd", "--force", "--system", "musterd"], ["sh", "-c", local.rewrite_files]]
      write_files = [
        { path = "${local.install_folder}/settings", content = join("", [for name, value in settings : "${name}='${value}'\n"]) },
        { path = "${local.install_folder}/SHA256SUMS", content = join("", [for name, sum in local.checksums : "${sum}  ${name}\n"]) },
        { path = "${local.install_folder}/download.py", content = file("${path.module}/files/download.py") },
        { path = "/var/lib/cloud/scripts/per-boot/muster-install", permissions = "0755", content = file("${path.module}/files/install.sh") },
      ]
    }
  ]...)
}

data "aws_ami" "stock" {
  count = length(local.stock_images)

  owners      = local.stock_images[0].owners
  most_recent = true

  filter {
    name   = "name"
    values = [replace(local.stock_images[0].name, "RELEASE", local.stock_images[0].release)]
  }

  filter {
    name   = "architecture"
    values = [local.stock_images[0].architecture]
  }
}

# Keeps the first image, or each new one of the distribution would replace all nodes.
resource "terraform_data" "stock_image" {
  count = length(local.stock_images)

  input            = data.aws_ami.stock[0].id
  triggers_replace = local.platforms

  lifecycle {
    ignore_changes = [input]
  }
}

# New buckets are encrypted, and block public access.
resource "aws_s3_bucket" "install" {
  count = length(local.installs)

  # At most 37 characters.
  bucket_prefix = "muster-install-${substr(lower(replace(var.name, "_", "-")), 0, 21)}-"
  force_destroy = true
  tags          = local.tags

  lifecycle {
    precondition {
      condition     = data.aws_ami.node.architecture == local.platforms[0].architecture
      error_message = "The package is for ${local.platforms[0].architecture}, but the image for ${data.aws_ami.node.architecture}."
    }

    precondition {
      condition     = can(regex("^(a1|[a-z]+[0-9]+g[a-z]*)[.-]", var.instance_type)) == (local.platforms[0].architecture == "arm64")
      error_message = "The package is for ${local.platforms[0].architecture}, but ${var.instance_type} is not. Set instance_type, such as t3.small for x86_64 or t4g.small for arm64."
    }
  }
}

resource "aws_s3_object" "install" {
  for_each = local.uploads

  bucket      = aws_s3_bucket.install[0].bucket
  key         = each.key
  source      = each.value
  source_hash = local.checksums[each.key]
  kms_key_id  = var.bucket_key_arn

  # An object takes at most ten tags.
  dynamic "override_provider" {
    for_each = length(data.aws_default_tags.this.tags) > 10 ? [1] : []

    content {
      default_tags {
        tags = {}
      }
    }
  }

  # The present launch template has the checksums of the present files.
  depends_on = [terraform_data.saved_again]
}

resource "aws_iam_role_policy" "install" {
  count = length(local.installs)

  name = "muster-install"
  role = aws_iam_role.node.name

  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = ["s3:GetObject"], Resource = ["${aws_s3_bucket.install[0].arn}/*"] }]
  })
}
