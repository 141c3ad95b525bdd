"""What an adopted member had before: its files, its unit, or another stack."""
