"""The steps that put a client's files on a server: choose a place, plan, write and report."""
