"""This package plans CAs, certificates and revocations, and refuses edits that would break TLS."""
