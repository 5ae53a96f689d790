# A root module for muster 0.5.0. Do not adapt it: every later module must plan it.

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

  data_volume         = { size_gib = 20, format = "xfs" }
  service_port_ranges = [{ from = 50000, to = 50010 }, { from = 33848, protocol = "udp" }]
}
