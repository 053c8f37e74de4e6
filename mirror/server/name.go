package server

import (
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A nameSuffix is what earlier responses have added to the name of a request.
type nameSuffix struct {
	head      bool // see [mirror.AppendHead]
	plain     bool // see [mirror.AppendPlain]
	selects   bool
	selection mirror.Selection
}

func (s nameSuffix) withoutGzip() nameSuffix {
	s.plain = true
	return s
}

// setName names the request in c.query. It reports whether a lookup can stand for the request.
// The name aliases c.scratch.
func (c *conn) setName() bool { return c.setNameFrom(c.namingFields()) }

// namingFields returns the request's fields that have a part in its name. They are valid until the next call.
func (c *conn) namingFields() mirror.Fields {
	c.naming = c.setup.AppendNaming(c.naming[:0], c.request.fields)
	return c.naming
}

// setNameFrom is setName for a caller that has [conn.namingFields].
func (c *conn) setNameFrom(naming mirror.Fields) bool {
	target := c.request.target
	if c.inner.isKeyed() {
		target = mirror.KeyedTarget(target, c.inner.caching().directive.Key)
	}
	if mirror.HasSecret(target) { // the plain name must fit too, see [mirror.Abbreviated]
		c.hashed = mirror.AppendConcealed(c.hashed[:0], target)
		return c.nameAs(target, naming) && c.nameAs(asString(c.hashed), naming)
	}
	return c.nameAs(target, naming) || !c.setup.Former && c.nameAs(mirror.Abbreviated(target), naming)
}

func (c *conn) nameAs(target string, naming mirror.Fields) bool {
	r, o := &c.request, c.setup
	if c.scratch = o.AppendName(c.scratch[:0], target, naming); c.variant.head {
		c.scratch = mirror.AppendHead(c.scratch)
	}
	if c.variant.plain {
		c.scratch = mirror.AppendPlain(c.scratch)
	}
	if c.variant.selects {
		c.scratch = mirror.AppendSelection(c.scratch, c.variant.selection)
	}
	shown := len(c.scratch)
	if c.query.Private {
		c.scratch = o.Signer.Append(c.scratch, &o.Options, naming)
	} else {
		c.scratch = o.AppendDigest(c.scratch, naming)
	}
	if len(c.scratch) > shown { // tickets and samples of one name have their fields in one order
		r.fields.Sort()
	}
	c.query.Name = asString(c.scratch)
	fits := r.size <= maxRelayed || mirror.IsLocal(c.query.Name) || c.relayedSize() <= maxRelayed
	return fits && registry.CheckName(c.query.Name) == nil
}

// relayedSize returns the size of the headers without the credentials that the request's ticket leaves out.
// So large cookies do not keep a visitor from a shared entry.
func (t *transaction) relayedSize() (size int) {
	for _, f := range t.request.fields {
		if mirror.IsPrivate(t.query.Name) || mirror.IsHeader(f) && t.setup.RoleOf(f) != mirror.RoleCredential {
			size += len(f.Name) + len(": \r\n") + len(f.Value)
		}
	}
	return size
}

// rename names another variant of the request, and reports whether there is such a name.
func (c *conn) rename(to nameSuffix) bool {
	from := c.variant
	if c.variant = to; c.setName() {
		return true
	}
	c.variant = from
	c.setName()
	return false
}

// selectionOf returns the request's selection among the variants of a response.
func (c *conn) selectionOf(h *head) mirror.Selection {
	if slices.Contains(h.Unkeyed, "X-Forwarded-For") {
		return mirror.SelectionOf(h.Unkeyed, c.selectingFields(c.guest))
	}
	return mirror.SelectionOf(h.Unkeyed, c.request.fields)
}

// isForOthers reports whether a record was made for other values of the headers in its Vary. The
// cache has checked that of a record with another name.
func (c *conn) isForOthers(rec *registry.Record) bool {
	h := c.setup.headOf(rec)
	varies := len(h.Unkeyed) > 0 || h.Selection != mirror.Selection{}
	return varies && rec.Key.Name == c.query.Name && c.selectionOf(h) != h.Selection
}

// selectOwn renames a request that has found a response for others, and reports whether it did.
func (c *conn) selectOwn(got *found) bool {
	if got.err != nil || c.setup.Former || !c.isForOthers(got.Record) {
		return false
	}
	others := c.setup.headOf(got.Record)
	if others.Audience.GoesByAddress() {
		c.othersStatus = others.Status
	}
	own := c.variant
	own.selects, own.selection = true, c.selectionOf(others)
	return !c.variant.selects && c.rename(own)
}

// renameAsHead renames a HEAD for which the name of a GET has found no entry that a 304 could confirm, and reports whether it did. To fetch a
// whole body for it would cost the origin far more, and some origins answer the two methods differently.
// A client of a container registry goes on to the manifest's digest, and so needs its body in an outage.
func (c *conn) renameAsHead(got *found) bool {
	hasEntry := got.final
	if got.err == nil && !hasEntry {
		h := c.setup.headOf(got.Record)
		hasEntry = h.Status == http.StatusOK && (h.ETag != "" || h.lastModified != "")
	}
	if c.request.method != http.MethodHead || hasEntry || mirror.IsManifest(c.request.target) {
		return false
	}
	return c.rename(nameSuffix{head: true})
}
