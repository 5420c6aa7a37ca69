hosts: [blog.example.org]
on: { stack: blog }
# Every proxy requests this every two seconds, so it is a file and not a page.
health: { path: /wp-includes/images/blank.gif }
tls: true
