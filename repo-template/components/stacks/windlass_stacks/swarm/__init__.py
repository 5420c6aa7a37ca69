"""Swarm's services, tasks and records."""
