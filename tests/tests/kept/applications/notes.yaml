# The image has no program and takes a few hundred bytes, so the archive can keep it under its pinned digest.
x-secrets: [notes_key]
services:
  web:
    image: &image 127.0.0.1:5000/empty:1
    command: [/busybox, httpd, -f, -p, "80", -h, /pages]
    ports: ["8090:80"]
    environment: { KEY: "${notes_key}" }
    stop_grace_period: 1s
    volumes: &volumes ["pages:/pages", "/bin/busybox:/busybox:ro"]
  migrate:
    image: *image
    command: [/busybox, sh, -c, "echo done >>/pages/migrations"]
    restart: "no"
    volumes: *volumes
  report:
    image: *image
    command: [/busybox, sh, -c, "echo done >/pages/report"]
    x-schedule: "@yearly"
    volumes: *volumes
volumes: { pages: {} }
