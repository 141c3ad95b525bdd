"""Checks that stop a change of TLS settings before it cuts Patroni off from all members."""
