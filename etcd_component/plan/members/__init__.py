"""This package plans which members found, join, restart, move or leave, and checks that."""
