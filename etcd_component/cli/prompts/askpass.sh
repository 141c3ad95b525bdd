#!/bin/sh
# The ETCD_SUDO_ASKPASS of `etcd-cluster -K`. It prints the password that askpass.py holds in memory.
exec "$ETCD_SUDO_PYTHON" -IS -c '
import socket, sys
with socket.socket(socket.AF_UNIX) as holder:
    holder.connect(sys.argv[1])
    sys.stdout.buffer.write(holder.makefile("rb").readline())
' "$ETCD_SUDO_SOCKET"
