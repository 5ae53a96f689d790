# One node in each of three availability zones, with an overlay address that every subnet of the VPC
# can reach. Region and credentials come from the environment.

data "aws_vpc" "this" {
  id = var.vpc_id
}

data "aws_route_tables" "all" {
  vpc_id = var.vpc_id
}

module "cluster" {
  source = "../.."

  name       = var.name
  vpc_id     = var.vpc_id
  subnet_ids = var.subnet_ids
  image_id   = var.image_id

  spec = {
    address = [{
      kind         = "overlay"
      private_ip   = var.address
      route_tables = coalesce(var.route_table_ids, sort(data.aws_route_tables.all.ids))
    }]
  }

  service_ports = [80]
  client_cidrs  = [data.aws_vpc.this.cidr_block]
  load_balancer = var.load_balancer ? { internal = true } : null
  alarm_emails  = var.alarm_emails
}
