"""Builds images, and copies them between nodes."""
