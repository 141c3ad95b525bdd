"""First logins, shared connections and forwarded ports."""
