"""Joins two TUN devices by a link with a rate, a delay and random loss, for kernels without netem.

Usage: shape.py NEAR FAR KBITS ROUND_TRIP_MS LOSS_PERCENT
"""
import collections
import fcntl
import os
import random
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
# A packet is dropped if the queue before the link holds this many seconds of data.
QUEUE_SECONDS = 4


def device(name):
    file = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(file, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN | IFF_NO_PI))
    return file


near, far = device(sys.argv[1]), device(sys.argv[2])
kbits, round_trip_ms, loss_percent = map(float, sys.argv[3:])
queues = {near: collections.deque(), far: collections.deque()}
free_at = {near: 0, far: 0}
print("ready", flush=True)
while True:
    due = min((queue[0][0] for queue in queues.values() if queue), default=time.monotonic() + 1)
    readable, _, _ = select.select([near, far], [], [], max(0, due - time.monotonic()))
    now = time.monotonic()
    for source in readable:
        packet, target = os.read(source, 65536), far if source == near else near
        is_ipv4 = packet[0] >> 4 == 4
        if is_ipv4 and free_at[target] - now < QUEUE_SECONDS and random.random() * 100 >= loss_percent:
            free_at[target] = max(free_at[target], now) + len(packet) * 8 / kbits / 1000
            queues[target].append((free_at[target] + round_trip_ms / 2000, packet))
    for target, queue in queues.items():
        while queue and queue[0][0] <= now:
            os.write(target, queue.popleft()[1])
