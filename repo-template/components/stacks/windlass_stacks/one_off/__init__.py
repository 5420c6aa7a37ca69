"""One-off containers with a service's image, variables and volumes."""
