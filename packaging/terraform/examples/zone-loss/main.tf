# PostgreSQL that survives the loss of an availability zone: one node in each of three, behind a
# Network Load Balancer, with the watchdog as a second way to fence. Region and credentials come from
# the environment.

data "aws_vpc" "this" {
  id = var.vpc_id
}

module "cluster" {
  source = "../.."

  name          = var.name
  vpc_id        = var.vpc_id
  subnet_ids    = var.subnet_ids
  image_id      = var.image_id
  instance_type = var.instance_type
  spec_file     = "${path.module}/muster.toml"
  launch_after  = [aws_s3_bucket_versioning.archive]

  data_volume = { size_gib = var.volume_gib }

  client_cidrs = [data.aws_vpc.this.cidr_block]
  alarm_emails = var.alarm_emails
}
