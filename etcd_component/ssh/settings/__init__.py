"""How a machine is reached: the stack's settings, combined with OpenSSH's configuration."""
