# Three nodes in one subnet, with a floating private address and an Elastic IP that follows it.
# Region and credentials come from the environment.

data "aws_subnet" "this" {
  id = var.subnet_id
}

# The nodes may move an Elastic IP that has the cluster's tag. Its association is theirs.
resource "aws_eip" "this" {
  domain = "vpc"
  tags   = { "muster:cluster" = var.name }
}

module "cluster" {
  source = "../.."

  name       = var.name
  vpc_id     = data.aws_subnet.this.vpc_id
  subnet_ids = [var.subnet_id]
  image_id   = var.image_id

  spec = {
    address = [{ private_ip = var.address, elastic_ip = aws_eip.this.public_ip }]
  }

  service_ports = [80]
  client_cidrs  = var.client_cidrs
}
