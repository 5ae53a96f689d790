output "address" {
  description = "The load balancer's DNS name; the port is 5432."
  value       = one(module.cluster.addresses)
}

output "secret" {
  description = "The secret in Secrets Manager in which the cluster stores the application's login."
  value       = "muster/${var.name}/db"
}

output "auto_scaling_group" {
  description = "The nodes' Auto Scaling group."
  value       = module.cluster.auto_scaling_group
}
