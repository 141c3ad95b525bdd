"""The diagnosis of faults on nodes.

A *probe* inspects one thing on a node, such as its disk, and its result is a *reading*. The rules
that `causes` lists find the causes of faults in the readings.
"""
