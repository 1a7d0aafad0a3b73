"""A grpcio client that learns the services by reflection.  Messages are dicts."""

import re

from google.protobuf import descriptor_pool, json_format, message_factory
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import ProtoReflectionDescriptorDatabase
from servers import PATIENCE, ROOT

import grpc


class Grpc:
    def __init__(self, port, key=None, credentials=None, options=()):
        target, options = f"127.0.0.1:{port}", [("grpc.enable_http_proxy", 0), *options]
        self.channel = (
            grpc.secure_channel(target, credentials, options) if credentials else grpc.insecure_channel(target, options)
        )
        self.key = key
        self.database = ProtoReflectionDescriptorDatabase(self.channel)
        self.pool = descriptor_pool.DescriptorPool(self.database)
        self.succeeded = set()

    def close(self):
        self.channel.close()

    def methods(self, service):
        return {f"{service}/{m.name}" for m in self.pool.FindServiceByName(service).methods}

    def start(self, name, request=None, key=None, timeout=PATIENCE, **metadata):
        """The reply message, or grpcio's iterator for a streaming method."""
        service, _, short = name.partition("/")
        method = self.pool.FindServiceByName(service).methods_by_name[short]
        request_type, reply_type = map(message_factory.GetMessageClass, (method.input_type, method.output_type))
        kind = self.channel.unary_stream if method.server_streaming else self.channel.unary_unary
        key = self.key if key is None else key
        headers = [(k.replace("_", "-"), v) for k, v in metadata.items()]
        reply = kind(f"/{name}", request_type.SerializeToString, reply_type.FromString)(
            json_format.ParseDict(request or {}, request_type()),
            timeout=timeout,
            metadata=headers + ([("authorization", f"Bearer {key}")] if key else []),
        )
        self.succeeded.add(name)
        return reply

    def call(self, *args, **options):
        return as_dict(self.start(*args, **options))

    def error(self, *args, **options):
        """The name of the status and its text."""
        try:
            reply = self.start(*args, **options)
            if isinstance(reply, grpc.Call):
                next(reply)
        except grpc.RpcError as e:
            return e.code().name, e.details()
        raise AssertionError(f"{args} succeeded")


def worker_name(store_id="", started=1):
    """The metadata of a worker's call, with this release's protocol number."""
    number = re.search(r"#define PINFOLD_PROTOCOL (\d+)", (ROOT / "src/base/protocol_number.h").read_text())[1]
    return {"pinfold_worker": f"{number}:{store_id}:{started}"}


def greet_as_worker(client, started=1):
    """Calls Hello.  Returns the metadata of a worker's further calls."""
    return worker_name(client.call("pinfold.v1.Workers/Hello", **worker_name(started=started))["store_id"], started)


def as_dict(message):
    return json_format.MessageToDict(message, preserving_proto_field_name=True)
