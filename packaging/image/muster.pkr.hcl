# An image with muster in it, from a running instance of a base image, sealed before it is captured.
#
#   packer init . && packer build -var base=rhel-9 -var package=muster-0.2.0-1.el8.x86_64.rpm .
#
# Needs Packer 1.7 and its Amazon plugin. Here only its syntax was checked, with Packer 1.6.

packer {
  required_plugins {
    amazon = {
      version = "~> 1.3"
      source  = "github.com/hashicorp/amazon"
    }
  }
}

variable "base" {
  type        = string
  default     = "rhel-9"
  description = "What the image is made from: rhel-8, rhel-9, rhel-10, debian-12 or debian-13."
}

variable "release" {
  type        = string
  default     = ""
  description = "RHEL's minor release, such as 9.4. By default 8.10, 9.6 or the most recent image of 10."
}

variable "source_ami" {
  type        = string
  default     = ""
  description = "An image of this base to start from, instead of searching. RHEL on arm64 needs one."
}

variable "package" {
  type        = string
  description = "The .rpm or .deb of muster for this base and processor (`make packages`)."
}

variable "architecture" {
  type        = string
  default     = "x86_64"
  description = "x86_64 or arm64. For arm64 also choose an instance_type, such as t4g.small."
}

variable "region" {
  type    = string
  default = "eu-west-1"
}

variable "instance_type" {
  type    = string
  default = "t3.small"
}

variable "subnet_id" {
  type    = string
  default = ""
}

locals {
  # Red Hat's accounts: commercial regions, GovCloud, China (access.redhat.com/solutions/15356).
  red_hat = ["309956199498", "219670896067", "841258680906"]
  debian  = var.architecture == "arm64" ? "arm64" : "amd64" # its name of the processor
  # Red Hat keeps publishing older minor releases, which provision.sh refuses.
  releases = { "rhel-8" = "8.10", "rhel-9" = "9.6", "rhel-10" = "10" }
  release  = var.release != "" ? var.release : lookup(local.releases, var.base, "")
  # RHEL_HA images have the High Availability add-on; plain ones get it only by a subscription.
  # They may exist for x86_64 only.
  bases = {
    "rhel-8"    = { owners = local.red_hat, name = "RHEL_HA-${local.release}.*_HVM-*-Hourly2-GP*", user = "ec2-user" }
    "rhel-9"    = { owners = local.red_hat, name = "RHEL_HA-${local.release}.*_HVM-*-Hourly2-GP*", user = "ec2-user" }
    "rhel-10"   = { owners = local.red_hat, name = "RHEL_HA-${local.release}.*_HVM-*-Hourly2-GP*", user = "ec2-user" }
    "debian-12" = { owners = ["136693071363"], name = "debian-12-${local.debian}-*", user = "admin" }
    "debian-13" = { owners = ["136693071363"], name = "debian-13-${local.debian}-*", user = "admin" }
  }
  stamp = formatdate("YYYYMMDD-hhmm", timestamp())
}

source "amazon-ebs" "node" {
  region          = var.region
  instance_type   = var.instance_type
  subnet_id       = var.subnet_id
  ssh_username    = local.bases[var.base].user
  ami_name        = "${var.base}-muster-${local.stamp}"
  ami_description = "A node of a fenced Pacemaker cluster, founded by muster"
  imds_support    = "v2.0"
  ena_support     = true
  encrypt_boot    = true

  source_ami = var.source_ami

  dynamic "source_ami_filter" {
    for_each = var.source_ami == "" ? [local.bases[var.base]] : []

    content {
      owners      = source_ami_filter.value.owners
      most_recent = true
      filters = {
        name                = source_ami_filter.value.name
        architecture        = var.architecture
        root-device-type    = "ebs"
        virtualization-type = "hvm"
      }
    }
  }

  # Of the instance that builds; what instances of the image get is said when they are launched.
  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  tags = {
    "muster:image" = "${var.base}-muster-${local.stamp}"
  }
}

build {
  sources = ["source.amazon-ebs.node"]

  provisioner "file" {
    source      = var.package
    destination = "/tmp/${basename(var.package)}"
  }

  provisioner "shell" {
    script          = "${path.root}/provision.sh"
    execute_command = "sudo env PACKAGE=/tmp/${basename(var.package)} sh '{{ .Path }}'"
  }

  # Last: what is captured must be nobody. Packer's own key goes with the account's cloud-init state.
  provisioner "shell" {
    inline = [
      "sudo rm -f /tmp/${basename(var.package)}",
      "sudo muster seal --host-keys",
      "sudo muster seal --host-keys --check",
    ]
  }
}
