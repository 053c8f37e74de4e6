package cache

import (
	"context"
	"io"
	"time"

	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A node that gets a record from a member or its parent reads the body from there into a download
// of its own, under the same id. So the origin sends a body once, and it crosses a link once.

// A bodyCluster is a [Cluster] that can read the bodies of other nodes.
type bodyCluster interface {
	// OpenBody returns a body of the named node from an offset on. ctx bounds only the call.
	OpenBody(ctx context.Context, from string, key registry.Key, id string, offset int64) (io.ReadCloser, error)
}

// A bodySource is the source of a mirror on a member.
type bodySource interface {
	// MaxBody returns the length of the longest body that may be stored, or 0 for any.
	MaxBody() int64
	// Resume returns the body of a record from an offset on. before has the bytes up to there, or is nil.
	// The first Read is the last call that needs it.
	Resume(ctx context.Context, rec *registry.Record, offset int64, before io.Reader) (io.ReadCloser, error)
}

// Bodies returns the store of the bodies to which records refer.
func (c *Cache) Bodies() *bodies.Store { return c.mirrors.bodies }

// OpenBody returns a body from an offset on, for a member. It may still be arriving.
func (c *Cache) OpenBody(key registry.Key, id string, offset int64) (io.ReadCloser, error) {
	body, err := c.openBody(key, id, offset)
	if err != nil {
		return nil, err
	}
	body.ForMember()
	return body, nil
}

func (c *Cache) openBody(key registry.Key, id string, offset int64) (*bodies.Reader, error) {
	u := c.ups.Load().byName[key.Registry]
	if !u.mayHold(key.Name) || u.local(key.Name) || offset < 0 {
		return nil, bodies.ErrMissing
	}
	body, err := c.mirrors.bodies.Open(key, id)
	if err != nil {
		return nil, err
	}
	if err := body.Start(offset, offset+1); err != nil {
		body.Close()
		return nil, err
	}
	return body, nil
}

// OpenBodyFor is OpenBody for a leaf with these rules.
func (c *Cache) OpenBodyFor(key registry.Key, id string, offset int64, reads *registry.Reads) (io.ReadCloser, error) {
	if u, _ := c.asParent.askedFor(key, reads); u == nil {
		return nil, bodies.ErrMissing
	}
	if document := c.asParent.openDocument(key, id, offset); document != nil {
		return document, nil
	}
	stored := c.mirrors.bodies.KeyOf(id) // the leaf may have got another variant under the name that it has asked for
	if u, _ := c.asParent.askedFor(stored, reads); u != nil && stored.Registry == key.Registry {
		key = stored
	}
	body, err := c.openBody(key, id, offset)
	if err != nil {
		return nil, err
	}
	return body, nil
}

// lacksBody reports whether a record refers to a body that is no whole file here. rec may be nil.
func (u *upstream) lacksBody(rec *registry.Record) bool {
	id := mirror.BodyOf(rec).ID
	return id != "" && u.mirror != nil && !u.mirror.bodies.Has(rec.Key, id)
}

// downloadFromPeer begins to download the body of rec from the node that has given the reply.
func (ms *mirrors) downloadFromPeer(ctx context.Context, u *upstream, rec *registry.Record, r *reply) (_ *bodies.Download, err error) {
	key, body := registry.Key{Registry: u.Name, Name: rec.Key.Name}, mirror.BodyOf(rec)
	t := ms.newTransfer(ctx, u, rec, r, 0)
	t.body, err = t.open(ctx)
	if err != nil {
		t.cancel()
		return nil, err
	}
	in := bodies.Incoming{Key: key, ID: body.ID, Body: t, Length: body.Length, Timeout: u.Timeout, Fresh: rec.Wishes.TTL > 0}
	if origin, ok := u.Source.(bodySource); ok {
		in.Most = origin.MaxBody()
	}
	return ms.bodies.Begin(in)
}

// An offer is a copy that a member has sent unasked, and whose body this node lacks.
type offer struct {
	up    *upstream // under whose shape the member has sent it
	reply reply
	asOf  registry.Position
}

// takeOffer begins a flight for the body of an offer, unless one is under way or the entry is fresh.
func (ms *mirrors) takeOffer(u *upstream, name string, o *offer) {
	f, _, _ := ms.join(ms.ctx, u, name, wanted{direct: true, offer: o})
	f.offered.Store(true)
	ms.leave(f)
}

// peersPatience is how long a large response waits to hear whether a member has another.
const peersPatience = time.Second

// peersBody returns another member's fresh copy of a response that may be large, and a hold on its body, if
// that can stand for the body of r. So members that have all sent a request do not all go on reading.
func (ms *mirrors) peersBody(ctx context.Context, f *flight, h holding, r *reply) (other reply, asOf registry.Position, download *bodies.Download) {
	own := mirror.BodyOf(r.rec)
	isShort := own.Length >= 0 && own.Length <= bodies.Short
	isShared := ms.opts.Cluster != nil && r.rec.Wishes.TTL > 0 && !f.alone
	if r.copied || isShort || !isShared {
		return other, 0, nil
	}
	asking, cancel := context.WithTimeout(duty.Patiently(ctx), peersPatience)
	defer cancel()
	a := registry.Ask{Key: f.key, Owner: ms.peers.ownedKey(f.up, f.key.Name), Source: f.up.fingerprint, Younger: -1}
	var ok bool
	if !f.forPeer && !ms.peers.owns(f.up, f.key.Name) {
		other, asOf, ok = ms.peers.askPeers(asking, f.up, a)
	}
	a.Any = !ok
	if a.Any { // the owner may have no room for the body
		other, asOf, ok = ms.peers.askPeers(asking, f.up, a)
	}
	theirs := mirror.BodyOf(other.rec)
	isOther := ok && theirs.ID != "" && theirs.ID != own.ID
	if !isOther || other.evidence.Stale || ms.peers.invalidated(f.key, &other, asOf) {
		return other, 0, nil
	}
	if anyFreshWillDo := !f.direct && !h.known; anyFreshWillDo || mirror.SameBytes(r.rec, other.rec) {
		download, _ = ms.holdBody(ctx, f.up, other.rec, &other) // without it, this node goes on with its own
	}
	return other, asOf, download
}
