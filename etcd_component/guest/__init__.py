"""The program that visits a server of clients. It is sent with its requests, never installed."""
