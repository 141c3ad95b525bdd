"""The plan for the delivery: the writing of a client's etcd files on its `hosts`.

Those hosts, such as Patroni's database servers, are called the client's *servers*. When a client's
credentials change, the former ones stay valid until all its servers use the new ones.
"""
