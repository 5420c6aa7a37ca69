name: only the token of the site's digest passes a closed site, and no cache keeps its answers
given:
  node: vps1
  definitions:
    sites/blog.yaml:
      hosts: [blog.example.org]
      on: { role: edge }
      port: 8081
      closed: true
      bypass: 3b125d1884db02016fb276b5f59dc7644115b5b4b1b0811264dc01f9a5a6e247
expect:
  - file: /etc/haproxy/haproxy.cfg
    contains:
      - "acl windlass-owner req.cook(windlass-bypass-blog),sha2(256),hex -m str -i 3b125d1884db"
      - "$' } || windlass-owner"
      - 'http-response set-header Cache-Control "private, no-store"'
