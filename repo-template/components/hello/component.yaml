name: hello
description: An application to begin with, so that sites/www.yaml has something to show. Replace it by your own.
on: { role: web }
after: [base, firewall]

vars:
  port: 8081
  text: Hello!

var_types:
  port: { description: The port of sites/www.yaml., type: port }
  text:
    description: The greeting.
    type: text
    refuse: [{ pattern: '^([^"\\]|\\.)*(["$]|\\$)', hint: 'put a backslash before each `"`, `$` and `\`, because the text stands in quotes in HAProxy''s configuration' }]

offers:
  # Other nodes of the edge ask it as a site, which the firewall knows by itself.
  ports: [{ port: "{{ vars.port }}", on: local }]

packages: [haproxy]
units: [hello]

files:
  - path: /etc/hello/hello.cfg
    template: hello.cfg.tera
  - path: /etc/systemd/system/hello.service
    source: hello.service

checks:
  - run: haproxy -dW -c -f /etc/hello/hello.cfg
    finding: '\[(?:ALERT|WARNING)\]\s+\(\d+\) : (?:config : )?(?:parsing \[(?<file>/[^:\]]+):(?<line>\d+)\] ?: ?)?(?<message>.+)'

apply:
  - restart: hello
    when: /etc/systemd/system/hello.service
  - reload: hello
    when: /etc/hello/**

remove:
  - stop: hello
