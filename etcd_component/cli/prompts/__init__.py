"""Asks the person at the terminal for answers and for the stack's passphrase."""
