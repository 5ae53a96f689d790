output "address" {
  description = "The overlay address."
  value       = one(module.cluster.addresses)
}

output "load_balancer" {
  description = "The load balancer, if there is one."
  value       = module.cluster.load_balancer
}

output "nodes" {
  description = "The instances."
  value       = module.cluster.nodes
}
