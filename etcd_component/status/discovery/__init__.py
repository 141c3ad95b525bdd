"""Examination of machines without Pulumi's state, for an inspection, adoption or migration."""
