terraform {
  # Write-only arguments, which keep the cluster token out of the state, need 1.11.
  required_version = ">= 1.11"

  required_providers {
    # Early 6.x releases reject a Recycle Bin rule for volumes.
    aws = {
      source  = "hashicorp/aws"
      version = ">= 6.25"
    }
    external = {
      source  = "hashicorp/external"
      version = ">= 2.3"
    }
  }
}
