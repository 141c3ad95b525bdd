"""Reading an etcd that runs already, so that its cluster can be adopted. Changes nothing.

`plan/adoption/__init__.py` lists the steps of an adoption, and the way back from each.
"""
