"""The keys of Patroni, and what they show about PostgreSQL."""
