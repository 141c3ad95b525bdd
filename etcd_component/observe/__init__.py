"""What a preview or an update reads from machines and files before it registers resources."""
