"""The mocks that answer for the providers in the tests of a user's program."""
