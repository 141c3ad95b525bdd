"""The timing that a preflight assumes where its command line has none, in milliseconds."""

HEARTBEAT_INTERVAL = 100
ELECTION_TIMEOUT = 1000
