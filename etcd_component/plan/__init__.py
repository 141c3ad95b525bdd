"""What an update will do or must refuse, from the model and the record of the last update."""
