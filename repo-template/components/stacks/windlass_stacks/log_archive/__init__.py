"""Keeps the containers' logs on their nodes, and searches them."""
