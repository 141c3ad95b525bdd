"""What the two programs tell each other: the input of steps, their results, a node's facts."""
