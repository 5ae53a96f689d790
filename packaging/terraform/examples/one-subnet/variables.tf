variable "name" {
  description = "The cluster's name."
  type        = string
  default     = "web"
}

variable "image_id" {
  description = "An AMI with muster installed."
  type        = string
}

variable "subnet_id" {
  description = "A public subnet that assigns public addresses at launch."
  type        = string
}

variable "address" {
  description = "A free private address of the subnet."
  type        = string
}

variable "client_cidrs" {
  description = "IPv4 blocks that may reach port 80."
  type        = list(string)
  default     = []
}
