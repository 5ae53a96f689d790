output "nodes" {
  description = "The id, private address and availability zone of each instance, by index; empty with Auto Scaling."
  value = [
    for node in aws_instance.node :
    { instance_id = node.id, private_ip = node.private_ip, availability_zone = node.availability_zone }
  ]
}

output "addresses" {
  description = "The floating addresses and DNS names of the spec, and the load balancer's name for its balancer addresses."
  value       = concat(local.floating_ips[*].private_ip, local.derived.dns_names, [for each in aws_lb.this : each.dns_name if length(local.holder_ports) > 0])
}

output "load_balancer" {
  description = "The load balancer's ARN, DNS name and hosted zone; null without one."
  value       = one([for each in aws_lb.this : { arn = each.arn, dns_name = each.dns_name, zone_id = each.zone_id }])
}

output "security_group_id" {
  description = "The nodes' security group, for further rules."
  value       = aws_security_group.node.id
}

output "role_name" {
  description = "The nodes' IAM role, for further policies."
  value       = aws_iam_role.node.name
}

output "image_id" {
  description = "The AMI of new nodes."
  value       = local.image_id
}

output "launch_template_id" {
  description = "The launch template of new nodes."
  value       = aws_launch_template.node.id
}

output "alarm_topic_arn" {
  description = "The SNS topic that the alarm notifies; null without monitoring."
  value       = one(aws_sns_topic.alarm[*].arn)
}

output "user_data" {
  description = "The cloud-config of new nodes, as `muster check` accepts it."
  value       = local.user_data
}
