"""The request that installs a client's files on a machine which runs that client."""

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
    """Return the request for one of the machines in a client's `hosts`.

    `name` is the client's declared name. Pass it if the bundle has the temporary user with which a
    client logs in while its password changes.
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
