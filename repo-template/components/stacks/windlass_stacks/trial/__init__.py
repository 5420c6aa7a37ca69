"""Tries a new container on visitors' requests, while the old one stands by."""
