package filter

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"unsafe"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A documents keeps with a record what a filter has made of its documents.
type documents struct {
	entry  *entryFrame       // the record without its instances
	memos  []memo[rewritten] // one for each document, the record's own first
	growth registry.Growth   // by memos
}

// A rewritten is a result that the guest has called cacheable.
type rewritten struct {
	from, to []byte // the same slice if the document stays as it is
}

// Rewrite implements [registry.Rewriter]. Its error is a [*guest.Failure].
func (f *Filter) Rewrite(attrs registry.Attrs, rec *registry.Record, version int, doc []byte) ([]byte, error) {
	for {
		g := f.current.Load()
		if g == nil {
			return nil, errClosed
		}
		if g.rewrites == nil { // a reload has just taken the permission away
			return doc, nil
		}
		if next, err := g.rewrite(attrs, rec, version, doc); err != guest.ErrOver { //nolint:errorlint // rewrite does not wrap it
			return next, err
		}
	}
}

// rewrite returns a result that was kept, or asks the guest.
func (g *generation) rewrite(attrs registry.Attrs, rec *registry.Record, version int, doc []byte) ([]byte, error) {
	if attrs == nil {
		attrs = nothing{}
	}
	d := g.documentsOf(rec)
	key := g.keyOf(attrs, &registry.Selection{All: true})
	// An earlier filter may have made the document. A result refers to it, so no other gets its address.
	m, ofDoc := &d.memos[version+1], key.mix(uint64(uintptr(unsafe.Pointer(unsafe.SliceData(doc))))).mix(uint64(len(doc)))
	if r := m.get(ofDoc); r != nil && same(r.from, doc) {
		g.Stats.Memoized.Add()
		return r.to, nil
	}
	own := rec.Document
	if version != registry.OwnDocument {
		own = rec.Versions[version].Document
	}
	keep := func(next []byte) []byte {
		if m.isEmpty() || m.takes() && g.recent.again(ofDoc, d.entry) {
			return d.keep(m, ofDoc, rewritten{doc, next}, own)
		}
		return next
	}
	if isSigned(doc) {
		return keep(doc), nil
	}
	q := question{entry: d.entry, key: key, attrs: attrs, rec: rec, sel: &registry.Selection{All: true}, doc: doc}
	if doc == nil {
		q.doc = []byte{}
	}
	if refused := g.refusesDocument(d.entry, doc); refused != nil {
		f := guest.Fail("frame", refused)
		g.doubt(&q, f)
		return nil, g.fail(f, rec.Key)
	}
	if err := g.ask(&q); err != nil {
		return nil, err
	}
	if q.cacheable {
		return keep(q.next), nil
	}
	return q.next, nil
}

// documentsOf returns what the record keeps of its documents.
func (g *generation) documentsOf(rec *registry.Record) *documents {
	if d := rec.Derived(g.rewrites); d != nil {
		return d.(*documents)
	}
	d := &documents{entry: g.bareFrame(rec), memos: make([]memo[rewritten], 1+len(rec.Versions))}
	return rec.Derive(g.rewrites, d).(*documents)
}

// bareFrame returns the frame of a record without its instances.
func (g *generation) bareFrame(rec *registry.Record) *entryFrame {
	return newFrame(&registry.Record{Key: rec.Key, Kind: rec.Kind, Metadata: rec.Metadata, Tags: rec.Tags}, &g.Module.Manifest.Needs, false)
}

// same reports whether two slices are the same bytes in memory.
func same(a, b []byte) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// keep keeps a result, and returns its document. Requests whose documents are
// equal share the bytes, which count for each. own is the document as the record has it.
func (d *documents) keep(m *memo[rewritten], k key, r rewritten, own []byte) []byte {
	for other := range m.all() {
		if bytes.Equal(other.result.to, r.to) {
			r.to = other.result.to
			break
		}
	}
	size := 0
	if !same(r.from, own) { // an earlier filter has made it
		size += cap(r.from)
	}
	if !same(r.to, r.from) {
		size += cap(r.to)
	}
	d.growth.Add(m.put(k, r, size))
	return r.to
}

// isSigned reports whether a document has signatures, as the cards of agents
// may have. They would no longer be valid if it changed.
func isSigned(doc []byte) bool {
	var card struct {
		Signatures json.RawMessage `json:"signatures"`
	}
	if json.Unmarshal(doc, &card) != nil || card.Signatures == nil {
		return false
	}
	var list []json.RawMessage
	return json.Unmarshal(card.Signatures, &list) != nil || len(list) > 0
}

// refusesDocument returns why the guest cannot be asked about a document, or
// nil if it can.
func (g *generation) refusesDocument(e *entryFrame, doc []byte) error {
	none := g.noRoom.Load()
	switch {
	case len(doc) > maxDocument:
		return fmt.Errorf("a document has %d bytes, a filter rewrites %d at most", len(doc), maxDocument)
	case e.err != nil:
		return fmt.Errorf("what needs.record names is too long to rewrite documents: at most %d bytes fit", maxEntry)
	case none != 0 && pagesOf(len(doc)) >= none:
		return errNoRoom
	}
	return nil
}

// askToRewrite asks the guest about a document, and returns its verdict. After
// an error, the instance must not be used again.
func (i *instance) askToRewrite(e *entryFrame, attrs registry.Attrs, doc []byte) (verdict uint64, err error) {
	if i.memory.Size() != i.size {
		i.look()
	}
	if err := i.makeRoomOf(pagesOf(len(doc)), len(doc), "bytes of a document"); err != nil {
		return 0, err
	}
	copy(i.room.view, doc)
	size := i.write(e, &registry.Selection{All: true}, 0, attrs)
	binary.LittleEndian.PutUint32(i.view[56:], i.room.at-i.arena)
	binary.LittleEndian.PutUint32(i.view[60:], uint32(len(doc)))
	fuel := int32(min(guest.MostFuel+len(doc)*guest.RewriteFuel, guest.RoomFuel))
	i.Calls++
	verdict, err = i.Call(i.Guest.ExportedFunction(guest.ExportRewrite), uint64(size), fuel)
	if f, ok := err.(*guest.Failure); ok && f.Kind == "fuel" { //nolint:errorlint // Call does not wrap it
		return 0, guest.Fail("fuel", fmt.Errorf("out of fuel: a call about a document of %d bytes has %d; a manifest without limits of fuel is bounded by time instead", len(doc), fuel))
	}
	if err == nil && i.memory.Size() != i.size {
		i.look() // the guest may have written its verdict where the memory has grown
	}
	return verdict, err
}

// edited returns the document with the changes that the guest wrote for its
// verdict.
func (i *instance) edited(verdict uint64, doc []byte) ([]byte, error) {
	if flags := byte(verdict >> 8); flags&^verdictCacheable != 0 {
		return nil, bad("flags %#x are not known of %s", flags&^verdictCacheable, guest.ExportRewrite)
	}
	switch action := byte(verdict); action {
	case actPass:
		return doc, nil
	case actEdit:
	case actError:
		return nil, &guestError{uint16(verdict >> 16), i.Said}
	default:
		return nil, bad("%s returned action %d; PASS, EDIT or ERROR expected", guest.ExportRewrite, action)
	}
	count := uint32(verdict >> 32)
	if count > outCap/editSize {
		return nil, bad("EDIT makes %d changes, at most %d expected", count, outCap/editSize)
	}
	next, err := i.splice(doc, i.view[inCap:][:count*editSize])
	switch {
	case err != nil:
		return nil, err
	case bytes.Equal(next, doc):
		return doc, nil
	case json.Valid(doc) && !json.Valid(next):
		return nil, bad("EDIT leaves a document that is no JSON any more")
	}
	return next, nil
}

// splice returns a document with a list of edits. Each consists of the range in
// the document that it replaces, and of the place and length of the new text.
func (i *instance) splice(doc, edits []byte) ([]byte, error) {
	le, next, done := binary.LittleEndian, make([]byte, 0, len(doc)+len(doc)/8), uint32(0)
	for n := 0; len(edits) > 0; n, edits = n+1, edits[editSize:] {
		from, to, off, length := le.Uint32(edits), le.Uint32(edits[4:]), le.Uint32(edits[8:]), le.Uint32(edits[12:])
		if from < done || to < from || int64(to) > int64(len(doc)) {
			return nil, bad("change %d is of bytes %d to %d; a range of %d to %d expected", n, from, to, done, len(doc))
		}
		text, ok := i.memory.Read(i.arena+off, length)
		if !ok {
			return nil, bad("the text of change %d, %d bytes at %#x, is not within the memory", n, length, off)
		}
		if len(next)+int(from-done)+len(text) > maxDocument {
			return nil, bad("EDIT leaves a document of more than %d bytes", maxDocument)
		}
		next = append(append(next, doc[done:from]...), text...)
		done = to
	}
	if len(next)+len(doc)-int(done) > maxDocument {
		return nil, bad("EDIT leaves a document of more than %d bytes", maxDocument)
	}
	return append(next, doc[done:]...), nil
}
