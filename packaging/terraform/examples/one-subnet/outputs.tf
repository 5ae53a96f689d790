output "public_ip" {
  description = "The Elastic IP of the cluster."
  value       = aws_eip.this.public_ip
}

output "nodes" {
  description = "The instances."
  value       = module.cluster.nodes
}
