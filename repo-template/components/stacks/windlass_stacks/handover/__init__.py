"""Replaces containers without failing a request."""
