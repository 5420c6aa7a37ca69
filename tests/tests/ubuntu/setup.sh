#!/bin/sh
# Gives a Debian machine those defaults of Ubuntu 24.04 that affect a roll, and turns ufw on.
set -eu
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
NEEDRESTART_SUSPEND=1 apt-get install -qq --no-install-recommends needrestart systemd-resolved ufw

# The stub resolver needs an upstream: an empty root zone, under a name that no component takes for BIND.
mkdir /srv/upstream
cd /srv/upstream
cp /usr/sbin/named upstream
printf '@ 60 SOA ns root 1 60 60 60 60\n@ 60 NS ns\nns 60 A 127.0.0.1\n' >root
echo 'options { directory "/srv/upstream"; listen-on port 5300 { 127.0.0.1; }; listen-on-v6 { none; };
    pid-file none; session-keyfile none; recursion no; dnssec-validation no; };
    controls { }; zone "." { type primary; file "root"; };' >conf
systemd-run --unit=upstream /srv/upstream/upstream -f -n 1 -c /srv/upstream/conf
printf 'DNS=127.0.0.1:5300\nLLMNR=no\nMulticastDNS=no\n' >>/etc/systemd/resolved.conf
ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
systemctl enable systemd-resolved
systemctl restart systemd-resolved

# needrestart restarts outdated services after each run of apt. This is such a service.
echo "\$nrconf{restart} = 'a';" >/etc/needrestart/conf.d/ubuntu.conf
cp /bin/sleep /usr/bin/outdated
systemd-run --service-type=exec --unit=outdated outdated infinity
cp --remove-destination /bin/sleep /usr/bin/outdated

# In the place of Ubuntu's sshd-socket-generator.
cat >/etc/systemd/system-generators/sshd-socket <<'GENERATOR'
#!/bin/sh
ports=$(sed -n 's/^Port /ListenStream=/p' /etc/ssh/sshd_config.d/*.conf)
[ -n "$ports" ] || exit 0
mkdir -p "$1/ssh.socket.d"
printf '[Socket]\nListenStream=\n%s\n' "$ports" >"$1/ssh.socket.d/addresses.conf"
GENERATOR
chmod +x /etc/systemd/system-generators/sshd-socket
systemctl disable --now ssh.service
systemctl add-requires ssh.service ssh.socket
systemctl enable --now ssh.socket

# The lab's kernel may lack the modules for logging and for ufw's IPv6 rules.
sed -i 's/^IPV6=.*/IPV6=no/; s/^IPT_SYSCTL=.*/IPT_SYSCTL=/' /etc/default/ufw
ufw logging off
ufw allow 22/tcp
ufw --force enable
systemctl enable ufw
