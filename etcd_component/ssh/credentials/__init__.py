"""The private keys that a login may use, and the choice among them."""
