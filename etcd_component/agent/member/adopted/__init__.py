"""What an adopted member had before: its files, its unit, or another stack.

`plan/adoption/__init__.py` lists the steps of an adoption, and the way back from each.
"""
