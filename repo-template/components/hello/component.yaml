name: hello
description: A sample application for sites/www.yaml. Replace it with your own.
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
    refuse: [{ pattern: '^([^"\\]|\\.)*(["$]|\\$)', hint: 'put a backslash before each `"`, `$` and `\`, because the text is quoted in HAProxy''s configuration' }]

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
