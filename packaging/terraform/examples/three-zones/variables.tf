variable "name" {
  description = "The cluster's name."
  type        = string
  default     = "web"
}

variable "image_id" {
  description = "An AMI with muster installed."
  type        = string
}

variable "vpc_id" {
  description = "The existing VPC."
  type        = string
}

variable "subnet_ids" {
  description = "One subnet in each of three availability zones."
  type        = list(string)
}

variable "route_table_ids" {
  description = "The route tables of the nodes' and the clients' subnets; all of the VPC by default."
  type        = list(string)
  default     = null
}

variable "address" {
  description = "The overlay address: a private address outside the VPC."
  type        = string
  default     = "192.168.100.10"
}

variable "load_balancer" {
  description = "Puts an internal Network Load Balancer in front of the address."
  type        = bool
  default     = false
}

variable "alarm_emails" {
  description = "Recipients of the health alarm."
  type        = set(string)
  default     = []
}
