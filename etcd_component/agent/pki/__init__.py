"""The member's certificates, and the CAs that it trusts."""
