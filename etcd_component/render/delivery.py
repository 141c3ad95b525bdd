"""The request that brings a client's files to one of its servers."""

from etcd_component.model import Delivery
from etcd_component.render.client_files import CA, CERTIFICATE, KEY, ClientBundle, config_files
from etcd_component.shared.protocol.delivery import DIRECTORY, DeliveryRequest, Mode


def request(
    bundle: ClientBundle,
    delivery: Delivery,
    mode: Mode,
    *,
    name: str = "",
    former_names: tuple[str, ...] = (),
    tries_login: bool = True,
) -> DeliveryRequest:
    """Return the request for a client's server.

    `name` is the client's name. Pass it if the bundle has an interim user.
    """
    pems = {KEY: bundle.key, CERTIFICATE: bundle.cert, CA: bundle.ca}
    return DeliveryRequest(
        mode=mode,
        cluster=bundle.cluster,
        client=name or bundle.name,
        kind=bundle.kind,
        keys=bundle.keys,
        endpoints=bundle.endpoints,
        user=bundle.user,
        password=bundle.password,
        files=pems | dict(config_files(bundle, DIRECTORY)),
        directory=delivery.directory,
        owner=delivery.owner,
        unit=delivery.unit,
        config=delivery.config,
        restart=delivery.restart,
        former_names=former_names,
        tries_login=tries_login,
    )
