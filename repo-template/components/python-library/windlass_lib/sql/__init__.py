"""Names and values as each server's SQL writes them."""
