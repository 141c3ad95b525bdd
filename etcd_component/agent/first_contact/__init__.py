"""Scripts for machines that may not have the agent yet.

They import nothing from the agent, and are short because the state stores them for each machine.
`remote_agent.command_line.start_script` puts them into a command line.
"""
