"""What the components' programs share. It imports nothing here, so that a program loads only what it uses."""
