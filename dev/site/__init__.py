"""The manual as a static site, built by Sphinx."""
