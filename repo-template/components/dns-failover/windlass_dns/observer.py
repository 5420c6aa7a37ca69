"""Probes all edges and this node's own readiness at once, and smooths the results."""

import json
import os
import secrets
import time
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import suppress
from copy import deepcopy
from dataclasses import asdict
from pathlib import Path

from . import plan, probes
from .proof_plan import Memory, is_ours, proof_in

MEMORY = Path("/var/cache/bind/windlass-proofs.json")


def read_memory() -> Memory:
    with suppress(OSError, ValueError, KeyError):
        stored = json.loads(MEMORY.read_text())
        return Memory(stored["challenges"], stored["expected"], set(stored["foreign"]))
    return Memory()


def write_memory(memory: Memory) -> None:
    draft = MEMORY.with_suffix(".new")
    # A full disk must not end the probes.
    with suppress(OSError):
        draft.touch(mode=0o600)
        with draft.open("w") as file:
            json.dump(asdict(memory), file, default=sorted)
            file.flush()
            os.fsync(file)
        draft.replace(MEMORY)


class Observer:
    def __init__(self, names: plan.Names) -> None:
        self.names = names
        self.edges: dict[plan.Address, plan.Health] = {}
        self.checks: dict[str, plan.Health] = {}
        self.reports: dict[str, plan.Readiness] = {}
        self.stored = read_memory()
        # Only the present edges are remembered.
        self.memory = Memory(
            {node: self.stored.challenges.get(node) or secrets.token_hex() for node in names.provers},
            {node: it for node, it in self.stored.expected.items() if node in names.provers and node in names.mesh_peers},
            self.stored.foreign & {it.public for it in names.edges if it.node in names.provers},
        )
        self.last_round = time.time()
        self.mount_probe: Future[bool] | None = None
        self.pool = ThreadPoolExecutor(len(names.edges) + len(names.mesh_peers) + len(names.reporters) + 1)

    @property
    def up(self) -> set[plan.Address]:
        return {address for address, state in self.edges.items() if state.is_up} - self.foreign

    @property
    def foreign(self) -> set[plan.Address]:
        return {it for it in self.names.edges if it.public in self.memory.foreign}

    def observe(self) -> None:
        names = self.names
        responses = self.pool.map(self.ask_publicly, names.edges)
        links = self.pool.map(self.ask_in_mesh, names.mesh_peers)
        reported = self.pool.map(self.readiness_of, names.reporters)
        own = self.check_shared_folder() | probes.databases(names.engines)
        # The answers in the mesh come first, because the public ones are compared with them.
        silent = {node for node, has_answered in zip(names.mesh_peers, links, strict=True) if not has_answered}
        own |= {plan.MESH: silent != names.mesh_peers.keys()} if names.mesh_peers else {}
        own |= self.check_swarm(is_connected=own.get(plan.MESH, True))
        before, self.last_round = self.last_round, time.time()
        self.checks = plan.after_round(self.checks, own, pause=self.last_round - before)
        for address, response in zip(names.edges, responses, strict=True):
            self.edges[address] = plan.after_probe(self.edges.get(address), self.judge(address, response, silent))
        own_report = {check: state.is_up for check, state in self.checks.items()}
        self.reports = dict(zip(names.reporters, reported, strict=True)) | {names.node: own_report}
        if self.memory != self.stored:
            write_memory(self.memory)
            self.stored = deepcopy(self.memory)

    def ask_publicly(self, address: plan.Address) -> str | bool:
        """An edge's HTTP response, or else whether it is up."""
        if address.node not in self.names.provers:
            return probes.edge_answers(address)
        return probes.challenge(address.probed, self.memory.challenges[address.node]) or False

    def ask_in_mesh(self, node: str) -> bool:
        """Learns the node's proof, and returns whether the mesh reaches it."""
        address = self.names.mesh_peers[node]
        if node not in self.names.provers:
            return probes.is_reachable(address)
        response = probes.challenge(address, self.memory.challenges[node])
        if response:
            self.memory.expected[node] = proof_in(response, self.names.provers[node])
        return response is not None

    def judge(self, address: plan.Address, response: str | bool, silent: set[str]) -> bool:
        """Whether the edge is up. An address that gave a wrong proof stays foreign until it gives the right one."""
        if isinstance(response, bool):
            return response
        proof = proof_in(response, self.names.provers[address.node])
        verdict = is_ours(proof, self.memory.expected.get(address.node), is_silent_in_mesh=address.node in silent)
        if verdict:
            self.memory.foreign.discard(address.public)
        elif verdict is not None:
            self.memory.foreign.add(address.public)
        return bool(verdict)

    def check_shared_folder(self) -> dict[str, bool]:
        if not self.names.shared_folder:
            return {}
        # A probe that hangs keeps its thread, and counts as failed in each round.
        if self.mount_probe is None or self.mount_probe.done():
            self.mount_probe = self.pool.submit(probes.is_mounted, self.names.shared_folder)
        wait([self.mount_probe], probes.INTERVAL)
        return {plan.SHARED: self.mount_probe.done() and self.mount_probe.result()}

    def check_swarm(self, is_connected: bool) -> dict[str, bool]:
        if not probes.SWARM_SETTLED.exists():
            return {}
        known = plan.swarm_without_asking(self.checks, is_connected)
        return {plan.SWARM: probes.swarm_has_settled() if known is None else known}

    def readiness_of(self, node: str) -> plan.Readiness:
        servers = [it.probed for it in self.names.edges if it.node == node and it not in self.foreign]
        return plan.parse_readiness(probes.text_record(servers, f"{plan.READINESS}.{self.names.domain}"))
