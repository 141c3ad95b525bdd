"""The guest: the program that inspects and writes the files of etcd's clients on their servers.

It is sent over SSH together with its requests, and is never installed. One run is called a visit.
"""
