# A root module for muster 0.6.0. Do not adapt it: every later module must plan it.

variable "image_id" { type = string }
variable "subnet_ids" { type = list(string) }

data "aws_vpc" "this" {}

module "cluster" {
  source = "./.."

  name       = "ci"
  vpc_id     = data.aws_vpc.this.id
  subnet_ids = slice(var.subnet_ids, 0, 1)
  image_id   = var.image_id
  spec_file  = "${path.module}/module.toml"

  data_volume               = { size_gib = 20, format = "xfs" }
  keep_deleted_volumes_days = 7
  keep_snapshots_days       = 7
  tags                      = { Team = "build" }
}
