services:
  web:
    build: ./app
    command: [/busybox, httpd, -f, -p, "80", -h, /pages]
    ports: ["8091:80"]
    stop_grace_period: 1s
    volumes: ["/bin/busybox:/busybox:ro"]
