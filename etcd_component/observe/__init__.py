"""What a preview or an update finds out before it registers anything: from machines and files."""
