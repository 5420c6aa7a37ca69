"""Which nodes the component swarm keeps off containerd's image store. A function stands in for Docker 29."""

import re
import subprocess
import unittest

from import_paths import COMPONENTS

FUNCTION = re.search(r"^prefer_overlay2\(\) \{.*?^\}", (COMPONENTS / "swarm/member.sh").read_text(), re.DOTALL | re.MULTILINE)[0]
NEVER_STARTED = "never started"
ON_ZFS = "never started on zfs"


class ImageStore(unittest.TestCase):
    def test_only_an_empty_docker_29_is_switched(self):
        for version, info, has_swarm, is_chosen, is_switched in [
            ("29.1.3", ON_ZFS, "false", "false", False),
            ("29.1.3", NEVER_STARTED, "false", "false", True),
            ("29.1.3", "overlayfs 0 0", "false", "false", True),
            ("29.1.3", "stopped", "false", "false", False),
            ("29.1.3", "overlayfs 1 0", "false", "false", False),
            ("29.1.3", "overlayfs 0 0", "true", "false", False),
            ("29.1.3", "overlayfs 0 0", "false", "true", False),
            ("29.1.3", "btrfs 0 0", "false", "false", False),
            ("26.1.5+dfsg1", "overlayfs 0 0", "false", "false", False),
        ]:
            machine = f"""dockerd() {{ echo 'Docker version {version}, build 1a'; }}; timeout() {{ echo {info}; }}
                has_data() {{ {has_swarm}; }}; grep() {{ {is_chosen}; }}; mkdir() {{ echo switched; }}
                stat() {{ echo {"zfs" if info == ON_ZFS else "ext2/ext3"}; }}
                ls() {{ echo {"" if info.startswith(NEVER_STARTED) else "engine-id"}; }}"""
            with self.subTest(version=version, info=info, has_swarm=has_swarm, is_chosen=is_chosen):
                printed = subprocess.check_output(["sh", "-euc", f"{machine}\n{FUNCTION}\nprefer_overlay2"], text=True)
                self.assertEqual("switched" in printed, is_switched)
