"""The watch that stops a change of TLS before it cuts Patroni off from the last member."""
