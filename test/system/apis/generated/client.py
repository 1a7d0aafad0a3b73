"""Uploads, lists and removes through the output of openapi-python-client."""

import io
import os

from pinfold_client import AuthenticatedClient
from pinfold_client.api.content import upload
from pinfold_client.api.pins import delete_pin, list_pins
from pinfold_client.models import UploadFilesBody
from pinfold_client.types import File

client = AuthenticatedClient(os.environ["PINFOLD_SERVER"], token=os.environ["PINFOLD_KEY"])
body = UploadFilesBody(file=File(io.BytesIO(b"generated"), "a.txt"))
pin = upload.sync(client=client, body=body, name="a b", cid_version=1)
print(pin.cid, list_pins.sync(client=client).pins[0].name)
delete_pin.sync(pin.id, client=client)
