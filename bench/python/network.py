"""Network namespaces whose packets pass through a process that delays them.

The delay is made in user space, because many kernels are built without netem.
"""

import fcntl
import multiprocessing
import os
import select
import socket
import struct
import subprocess
import sys
import time
from collections import deque

INSIDE = "BENCH_IN_NAMESPACES"  # is set in the environment after isolate
CLIENT = "10.232.0.254"
MTU = 65000  # Large packets keep the forwarding cheap.
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


def isolate() -> None:
    """Run this program again with a network and mounts that end with it."""
    if INSIDE in os.environ:
        ip("link set lo up")
        return
    user = ["--user", "--map-root-user"] if os.geteuid() else []
    command = ["unshare", "--net", "--mount", *user, sys.executable, *sys.argv]
    path = os.environ["PATH"] + ":/usr/sbin:/sbin"
    os.execvpe(command[0], command, os.environ | {INSIDE: "1", "PATH": path})


def ip(arguments: str) -> None:
    """Run the program ip."""
    subprocess.run(["ip", *arguments.split()], check=True)


class Network:
    """One namespace for each of hosts, named after its address.

    Packets between two hosts take delay.value seconds. The caller's are not delayed.
    """

    def __init__(self, count: int) -> None:
        if INSIDE not in os.environ:
            raise RuntimeError("call isolate before making a network")
        # ip keeps its namespaces in /run.
        subprocess.run(["mount", "-t", "tmpfs", "run", "/run"], check=True)
        self.hosts = [f"10.232.0.{n}" for n in range(1, count + 1)]
        self.devices = {socket.inet_aton(h): self.attach(h) for h in self.hosts}
        self.devices[socket.inet_aton(CLIENT)] = self.attach(CLIENT)
        context = multiprocessing.get_context("fork")
        self.delay = context.RawValue("d", 0.0)
        self.router = context.Process(target=self.forward, daemon=True)
        self.router.start()

    @staticmethod
    def attach(host: str) -> int:
        """Give a host a TUN device. Return the descriptor that carries its packets."""
        name, within = "tun" + host.rpartition(".")[2], ""
        device = os.open("/dev/net/tun", os.O_RDWR)
        request = struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI)
        fcntl.ioctl(device, TUNSETIFF, request)
        if host != CLIENT:
            ip(f"netns add {host}")
            ip(f"link set {name} netns {host}")
            within = f"-netns {host}"
            ip(f"{within} link set lo up")
        ip(f"{within} address add {host}/24 dev {name}")
        ip(f"{within} link set {name} mtu {MTU} txqueuelen 10000 up")
        return device

    def forward(self) -> None:
        """Deliver each packet to the device of its IPv4 destination, when it is due."""
        client = self.devices[socket.inet_aton(CLIENT)]
        devices = list(self.devices.values())
        waiting: deque[tuple[float, int, bytes]] = deque()  # TCP's windows bound it.
        while True:
            timeout = max(waiting[0][0] - time.monotonic(), 0) if waiting else None
            for source in select.select(devices, [], [], timeout)[0]:
                packet = os.read(source, MTU)
                target = self.devices.get(packet[16:20])
                if target is None or packet[0] >> 4 != 4:
                    continue
                if client in (source, target):
                    os.write(target, packet)
                else:
                    due = time.monotonic() + self.delay.value
                    waiting.append((due, target, packet))
            while waiting and waiting[0][0] <= time.monotonic():
                os.write(*waiting.popleft()[1:])

    def close(self) -> None:
        """Stop forwarding, and remove the devices and namespaces."""
        self.router.terminate()
        self.router.join()
        for device in self.devices.values():
            os.close(device)
        for host in self.hosts:
            ip(f"netns delete {host}")
