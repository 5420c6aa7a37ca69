production:
  primary: &primary
    adapter: postgresql
  cache: *primary
  queue: *primary
  cable: *primary
