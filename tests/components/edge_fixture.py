"""Renders sites with the component haproxy, and serves them with real programs. Needs root and WINDLASS_BIN."""

import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/bench"))
import edge  # noqa: E402

COMPONENT = ROOT / "repo-template/components/haproxy"
LOG = Path("/run/80.log")
isolate = edge.isolate


def lab_haproxy():
    """The command of the HAProxy in the lab's image, whose Debian release may differ from this machine's."""
    image = Path(subprocess.check_output([ROOT / "tests/lab/base/build.sh", "--path", "core"], text=True).strip())
    (loader,) = image.glob("usr/lib/*-linux-gnu/ld-linux-*")
    return [loader, "--library-path", loader.parent, image / "usr/sbin/haproxy"]


def render(sites):
    """Fills /etc/haproxy for vps1. Returns its haproxy.cfg, which logs to the standard output."""
    windlass = os.environ["WINDLASS_BIN"]
    with tempfile.TemporaryDirectory() as folder:
        repository = Path(folder, "cluster")
        subprocess.run([windlass, "init", repository, "--example", "stack"], check=True, input=b"", stdout=subprocess.DEVNULL)
        shutil.rmtree(repository / "components/haproxy", ignore_errors=True)
        shutil.copytree(COMPONENT, repository / "components/haproxy")
        for site in repository.glob("sites/*.yaml"):
            site.write_text(site.read_text().replace("tls: true\n", ""))
        for name, text in sites.items():
            (repository / f"sites/{name}.yaml").write_text(f"hosts: [{name}.example.org]\n{text}\n")
        command = [windlass, "render", "--quiet", "-C", repository, "--node", "vps1", "--out", f"{folder}/out"]
        result = subprocess.run(command, capture_output=True, text=True)
        assert result.returncode == 0, result.stdout + result.stderr
        shutil.copytree(f"{folder}/out/vps1/etc/haproxy", "/etc/haproxy", dirs_exist_ok=True)
    return Path("/etc/haproxy/haproxy.cfg").read_text().replace(f"log {edge.JOURNAL} local0", "log stdout format raw local0")


def certificate(name, host, issuer=None):
    """Writes /run/NAME.crt, and /run/NAME.pem with the key too. Returns the certificate."""
    command = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN={name}"
    command += f" -addext subjectAltName=DNS:{host} -keyout /run/{name}.key -out /run/{name}.crt"
    if issuer:
        command += f" -CA /run/{issuer}.crt -CAkey /run/{issuer}.key"
    subprocess.run(command.split(), check=True, stderr=subprocess.DEVNULL)
    text = Path(f"/run/{name}.crt").read_text()
    Path(f"/run/{name}.pem").write_text(text + Path(f"/run/{name}.key").read_text())
    return text


def add_addresses(*addresses):
    for address in addresses:
        subprocess.run(["ip", "address", "replace", address, "dev", "lo"], check=True)


class EdgeCase(unittest.TestCase):
    program = ("haproxy",)

    def serve(self, config, port=80):
        self.enterContext(edge.haproxy(config, port, [*self.program, "-dW"]))

    def until(self, condition):
        deadline = time.monotonic() + 20
        while not condition():
            self.assertLess(time.monotonic(), deadline, LOG.read_text()[-4000:])
            time.sleep(0.05)
