"""What is on lab nodes: inspect it, clean it away, or install another tool's cluster."""
