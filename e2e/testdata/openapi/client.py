"""Uses the client that openapi-python-client has generated. Arguments: the data port's URL, the admin port's URL, a token."""
import sys
from io import BytesIO

from edgecache import AuthenticatedClient
from edgecache.api.change import invalidate
from edgecache.api.inspect import members, status
from edgecache.api.lookup import batch, list_, lookup, value
from edgecache.api.write import delete_value, set_value
from edgecache.models import Batch, Confirmation, Invalidate, InvalidateWait, Key, Problem, Service
from edgecache.types import File

data, admin = (AuthenticatedClient(url, sys.argv[3], raise_on_unexpected_status=True) for url in sys.argv[1:3])


def expect(got, want):
    assert got == want, f"{got!r}, want {want!r}"


def of_type(kind, got):
    assert isinstance(got, kind), f"{got!r}, want a {kind.__name__}"
    return got


web = lookup.sync_detailed("shop/web", client=data)
expect([(i.address, i.port) for i in of_type(Service, web.parsed).instances], [("10.0.0.1", 80), ("10.0.0.2", 80)])
expect(lookup.sync_detailed("shop/web", client=data, if_none_match=web.headers["ETag"]).status_code, 304)
expect([i.id for i in of_type(Service, lookup.sync("shop/web", client=data, tag=["v1", "eu"])).instances], ["b"])
expect(of_type(Problem, lookup.sync("none", client=data)).status, 404)
expect([row.name for row in list_.sync(client=data, prefix="shop/").services], ["shop/web"])
expect([r.status for r in batch.sync(client=data, body=Batch(services=[Key("shop/web"), Key("none")])).results], [200, 404])

for content in b"\x00\xff", b'{"name": "Ann"}':
    of_type(Confirmation, set_value.sync("user:py", client=data, body=File(BytesIO(content))))
    expect(of_type(File, value.sync("user:py", client=data)).payload.read(), content)
of_type(Confirmation, delete_value.sync("user:py", client=data))
expect(of_type(Problem, value.sync("user:py", client=data)).status, 404)

done = invalidate.sync(client=admin, body=Invalidate(services=[Key("shop/web")], wait=InvalidateWait.ALL))
expect(of_type(Confirmation, done).confirmed, [status.sync(client=admin).node])
expect(len(members.sync(client=admin).members), 1)
