"""The scripts that meet a provider's machine, each on an /etc of its own."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from import_paths import COMPONENTS

ORACLE = """*filter
:INPUT ACCEPT [0:0]
-A INPUT -p udp --sport 123 -j ACCEPT
-A INPUT -p tcp -m state --state NEW -m tcp --dport 22 -j ACCEPT
-A INPUT -j REJECT --reject-with icmp-host-prohibited
COMMIT
"""
NEEDS = ["22/tcp outside", "51820/udp outside", "2377/tcp wg-mesh", "5432/tcp docker_gwbridge"]


class NewMachine(unittest.TestCase):
    def setUp(self):
        self.etc = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def put(self, path, text):
        (self.etc / path).parent.mkdir(parents=True, exist_ok=True)
        (self.etc / path).write_text(text)

    def sh(self, script, *arguments):
        (self.etc / "alternatives").mkdir(exist_ok=True)
        mounts = ["--dev-bind", "/", "/", "--bind", self.etc, "/etc", "--ro-bind", "/etc/alternatives", "/etc/alternatives"]
        return subprocess.check_output(["bwrap", *mounts, "sh", COMPONENTS / script, *arguments], text=True, timeout=30)

    def test_each_line_that_the_firewall_advises_opens_its_port_alone(self):
        self.put("systemd/system/multi-user.target.wants/netfilter-persistent.service", "")
        rules = ORACLE
        for opened in range(1, len(NEEDS) + 1):
            self.put("iptables/rules.v4", rules)
            refusals = self.sh("firewall/beside.sh", "probe", *NEEDS).splitlines()
            self.assertEqual([line.partition("\t")[0] for line in refusals], NEEDS[opened:])
            advised = "".join(line.split("`")[1] + "\n" for line in refusals[:1])
            rules = rules.replace("-A INPUT -j REJECT", f"{advised}-A INPUT -j REJECT")

    def test_the_workers_keys_are_copied_only_once(self):
        self.put("passwd", "admin:x:1000:1000::/etc/home:/bin/sh\n")
        worker = "ssh-ed25519 AAAA windlass-worker@vps1\n"
        for own_file in (f"ssh-ed25519 BBBB owner\n{worker}", "ssh-ed25519 CCCC windlass-worker@former\n"):
            self.put("home/.ssh/authorized_keys", own_file)
            self.sh("sshd/worker-keys.sh", "admin")
            self.assertEqual((self.etc / "ssh/authorized_keys.d/admin+workers").read_text(), worker)
