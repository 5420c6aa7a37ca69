hosts: [shop.example.org]
on: { stack: shop }
health: { path: /health }
tls: true
maintenance: { text: The shop will be back in a minute. }
