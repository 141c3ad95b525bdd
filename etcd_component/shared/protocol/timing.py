"""The default Raft timing of a preflight whose command line gives none, in milliseconds."""

HEARTBEAT_INTERVAL = 100
ELECTION_TIMEOUT = 1000
