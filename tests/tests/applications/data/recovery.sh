# shellcheck shell=bash
# The first part of failures.sh: proxies follow a service to its new address, and what is slow is not cut off.

answers() { [ "$(on vps1 "curl -fsm 2 127.0.0.1:$1")" = "$2" ]; }

image nginx nginx:1 'USER nginx' 'CMD ["nginx", "-e", "stderr"]'

step "a start that outlasts the health check and the deadline; a check by the service's own name; a late job"
stack shop <<'END'
x-base: &base { image: "REGISTRY/nginx:1", stop_signal: SIGKILL }
services:
  app:
    <<: *base
    command: sh -c 'echo one >/data/index.html && exec httpd -f -p 8000 -h /data'
    healthcheck: { test: "wget -qO- http://app:8000/", interval: 1s }
    deploy: { labels: { org.example.discovery: "on" } }
    volumes: ["./pages:/data"]
  front:
    <<: *base
    ports: ["9001:8080"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
  slow:
    <<: *base
    user: "1000:1001"
    command: sh -ec 'for i in `seq 30`; do dd if=/dev/zero of=/data/redo bs=1M count=1 conv=fsync; sleep 1; done; touch /tmp/up; sleep 9999'
    healthcheck: { test: "ls /tmp/up", interval: 1s, retries: 2 }
    volumes: ["./slow:/data"]
  warm:
    <<: *base
    restart: "no"
    command: wget -O /data/warmed http://front:8080/
    depends_on: [app, front]
    volumes: ["./pages:/data"]
END
echo 'server { listen 8080; location / { proxy_pass http://shop_app:8000; } }' >stacks/shop/nginx.conf
mkdir sites
echo '{ hosts: [shop.example.org], on: { stack: shop }, port: 9001 }' >sites/shop.yaml
roll
is one on vps1 'cat /var/lib/windlass-stacks/data/shop/pages/warmed'
is '101:101 1000:1001' on vps1 'stat -c %u:%g /var/lib/windlass-stacks/data/shop/* | xargs'
is shop_app_vps1 on vps1 'docker service ls --format {{.Name}} -f label=org.example.discovery=on'
nginx=$(containers vps1 shop_front)

step "nginx follows a release and a rollback"
edit shop 's/echo one/echo two/'
roll
eventually answers 9001 two
edit shop 's/exec httpd/sleep 9999; &/'
fails roll
names 'app (nginx:1) is starting'
eventually answers 9001 two
edit shop 's/sleep 9999; exec/exec/'

step "after a crash nginx is reloaded, and another proxy is restarted"
cat >>stacks/shop/compose.yaml <<'END'
  relay:
    <<: *base
    command: sh -c 'exec nc -ll -p 8080 -e nc `wget -O /dev/null app:8000 2>&1 | grep -o "10[.][0-9.]*"` 8000'
    ports: ["9002:8080"]
    depends_on: [app]
  report: { <<: *base, command: sleep 9999, x-schedule: "@yearly" }
END
echo '{ hosts: [relay.example.org], on: { stack: shop }, port: 9002 }' >sites/relay.yaml
sed -i 's/job_deadline: 1h/job_deadline: 8s/' cluster.yaml
roll
on vps1 "docker kill $(containers vps1 shop_app)"
eventually answers 9001 two
eventually answers 9002 two
is "$nginx" containers vps1 shop_front

step "a job that outlasts its deadline is announced, and can be stopped"
echo '  endless: { <<: *base, command: sleep 9999, restart: "no" }' >>stacks/shop/compose.yaml
fails roll
names 'STILL RUNNING' 'stacks stop shop endless'
[ -n "$(containers vps1 shop_endless)" ] || fail "the rollback interrupted the job"
windlass run stacks stop shop endless --yes
is '' containers vps1 shop_endless
fails windlass run stacks job shop report
names 'STILL RUNNING'
fails on vps1 'windlass-stacks status shop'
names 'the job report is overdue' 'report has exceeded'
windlass run stacks stop shop report --yes
is '' containers vps1 shop_report
