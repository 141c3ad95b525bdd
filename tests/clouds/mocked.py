"""Runs the example in the working directory under mocks, and prints its resources as JSON.

It is a process of its own, because only it may see the providers' SDKs.
"""

import json
import os
import runpy
import sys
import zlib

import pulumi
from pulumi.runtime import Mocks, rpc, settings

from etcd_component.resources.testing import mock_outputs
from etcd_component.testing import EtcdMocks


class Cloud(Mocks):
    """Makes up IDs and addresses, which a preview does not know."""

    def __init__(self, preview):
        self.preview = preview

    def new_resource(self, args):
        if self.preview:
            return "", {}
        number = str(zlib.crc32(f"{args.typ} {args.name}".encode()))
        name, public = f"{args.name}-{number}", f"198.51.100.{args.name[-1]}"
        return {
            "Volume": (f"vol-{number}", {}),
            "Bucket": (name, {"bucket": name, "arn": f"arn:aws:s3:::{name}"}),
            "Role": (name, {"name": name}),
            "InstanceProfile": (name, {"name": name}),
            "Eip": (number, {"publicIp": public}),
            "PrimaryIp": (number, {"ipAddress": public}),
        }.get(args.typ.rpartition(":")[2], (number, {}))

    def call(self, args):
        assert args.token == "aws:ec2/getAmi:getAmi"
        return {"id": "ami-1"}, []


def end_at_any_contact(event, arguments):
    """Exit instead of raising an exception, which the program could catch."""
    if event in {"socket.connect", "socket.sendto", "socket.getaddrinfo", "subprocess.Popen"}:
        print(f"{event} under mocks: {arguments}", file=sys.stderr, flush=True)
        os._exit(1)


def run(project, config, preview):
    mocks, resources = EtcdMocks(Cloud(preview)), []

    def program():
        settings.SETTINGS.project = project
        pulumi.runtime.set_all_config(config)
        mock_outputs.install()
        monitor = settings.get_monitor()
        register = monitor.RegisterResource

        # Mocks are not given the options of a resource.
        def recorded(request):
            response = register(request)
            # The engine marks these as secrets, but mocks do not.
            for name in {*request.additionalSecretOutputs} & {*response.object.keys()}:
                if isinstance(value := response.object[name], str):
                    response.object[name] = rpc.wrap_rpc_secret(value)
            resources.append(described(request, response))
            return response

        monitor.RegisterResource = recorded
        runpy.run_path(".")

    exports = mocks.run(program, preview=preview)
    return {"resources": resources, "exports": exports, "warnings": mocks.warnings}


def described(request, response):
    wire = rpc.deserialize_properties(request.object)
    return {
        "urn": response.urn,
        "id": response.id,
        "type": request.type,
        "name": request.name,
        "inputs": mock_outputs.unwrap_secrets(wire),
        "plain": {name: value for name, value in wire.items() if not rpc.is_rpc_secret(value)},
        "dependencies": [*request.dependencies],
        "protect": request.protect,
        "retained": request.retainOnDelete,
        "ignored": [*request.ignoreChanges],
        "replaced_on": [*request.replaceOnChanges],
        "trigger": request.replacement_trigger.number_value,
        "deleted_first": request.deleteBeforeReplace,
    }


if __name__ == "__main__":
    sys.addaudithook(end_at_any_contact)
    json.dump(run(**json.load(sys.stdin)), sys.stdout, default=repr)
