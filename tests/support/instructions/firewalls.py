"""Reads the advice on firewalls, and tries which ports of a lab node are open."""

import json
import re

_CONNECT = """
import json, socket, sys
from concurrent.futures import ThreadPoolExecutor

def is_open(source, port):
    try:
        socket.create_connection((sys.argv[1], port), 2, (source, 0)).close()
    except OSError:
        return False
    return True

ports, sources = (2379, 2380, 2381), sys.argv[2:]
with ThreadPoolExecutor(99) as pool:
    tried = {(ip, port): pool.submit(is_open, ip, port) for ip in sources for port in ports}
print(json.dumps({ip: [port for port in ports if tried[ip, port].result()] for ip in sources}))
"""


def advised_commands(text):
    return re.findall(r"In a shell of root, run `([^`]+)`", text)


def open_ports(lab, node, sources, target):
    """Return the ports of `target` to which each of these addresses of a node can connect."""
    return json.loads(lab.exec(node, "python3", "-c", _CONNECT, target, *sources).stdout)
