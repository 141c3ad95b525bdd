"""The delivery to the clients' servers before and after an update's steps, without resources."""
