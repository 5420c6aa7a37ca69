"""Runs Compose stacks in Docker Swarm, node by node."""
