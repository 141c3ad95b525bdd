"""The plan of which members found, join, restart, move or leave, and its checks."""
