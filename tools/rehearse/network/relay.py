"""Emulates the link between two regions by relaying packets between two TUN devices with a delay.

Usage: relay.py DEVICE DEVICE. The relay creates both devices and prints `ready`. They can then be moved to other
namespaces. Each line on stdin sets the one-way delay in milliseconds. The relay exits when stdin closes.
"""

import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
TUNSETOFFLOAD = 0x400454D0
IFF_TUN_WITHOUT_INFO_WITH_OFFLOAD = 0x0001 | 0x1000 | 0x4000
# With checksum and TCP segmentation offload, the kernel passes 64 KiB per read instead of 1,500 bytes.
OFFLOAD = 0x01 | 0x02 | 0x04
PACKET_BYTES_MAX = 65_536 + 10
# The in-flight limit per direction: 20 times what the fastest flow needed at 35 ms. Excess packets are dropped, as
# on a real link.
QUEUE_BYTES_MAX = 32 << 20


def open_device(name):
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN_WITHOUT_INFO_WITH_OFFLOAD))
    fcntl.ioctl(device, TUNSETOFFLOAD, OFFLOAD)
    return device


class Direction:
    def __init__(self, source, target):
        self.source, self.target = source, target
        self.queue, self.queued_bytes = collections.deque(), 0

    def take(self, delay):
        """Reads all pending packets from the source device."""
        while True:
            try:
                packet = os.read(self.source, PACKET_BYTES_MAX)
            except BlockingIOError:
                return
            if delay == 0 and not self.queue:
                self.send(packet)
            elif self.queued_bytes < QUEUE_BYTES_MAX:
                self.queue.append((time.monotonic() + delay, packet))
                self.queued_bytes += len(packet)

    def send_due(self):
        while self.queue and self.queue[0][0] <= time.monotonic():
            _, packet = self.queue.popleft()
            self.queued_bytes -= len(packet)
            self.send(packet)

    def send(self, packet):
        try:
            os.write(self.target, packet)
        except OSError:
            # The device is down, or its queue is full: the packet is lost, as on any link.
            pass


def main():
    one, other = (open_device(name) for name in sys.argv[1:3])
    directions = {one: Direction(one, other), other: Direction(other, one)}
    print("ready", flush=True)
    delay = 0.0
    while True:
        dues = [direction.queue[0][0] for direction in directions.values() if direction.queue]
        timeout = max(0.0, min(dues) - time.monotonic()) if dues else None
        readable, _, _ = select.select([sys.stdin.fileno(), *directions], [], [], timeout)
        for descriptor in readable:
            if descriptor in directions:
                directions[descriptor].take(delay)
                continue
            line = os.read(descriptor, 100)
            if not line:
                return
            delay = float(line.split()[-1]) / 1000
        for direction in directions.values():
            direction.send_due()


main()
