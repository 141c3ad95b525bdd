"""The plan for CAs, certificates and revocations, and refusals of edits that would break TLS."""
