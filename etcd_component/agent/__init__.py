"""The programs that run on machines: `etcd-node` and `etcd-monitor`.

Standard library only, for Python 3.9. `remote_agent.agent_file` packs them into one file.
Only `adopt/config_file.py` uses PyYAML, which its callers send along.
"""
