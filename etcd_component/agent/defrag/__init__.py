"""Defragmenting the local member, on request or by rule, and disarming the alarm NOSPACE."""
