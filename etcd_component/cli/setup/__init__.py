"""The steps of `init`. Each does only what is still missing."""
