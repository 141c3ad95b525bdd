"""The state of this machine, for people, for programs and for Prometheus."""
