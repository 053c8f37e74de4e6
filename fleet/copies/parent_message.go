package copies

import (
	"encoding/binary"
	"hash/maphash"
	"slices"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// A message has the items that a lane sends together, under one stamp.
type message struct {
	head    []byte
	batch   []byte   // a frame; nil: none
	alone   [][]byte // frames with one item each
	size    int
	claimed []registry.Key
}

func (m *message) add(it *item) {
	if rec := it.answer.Record; rec != nil && maySecret(rec.Kind) {
		frame := appendItem(slices.Clone(m.head), it)
		m.alone, m.size = append(m.alone, frame), m.size+len(frame)
		return
	}
	if m.batch == nil {
		m.batch = slices.Clone(m.head)
	}
	before := len(m.batch)
	m.batch = appendItem(m.batch, it)
	m.size += len(m.batch) - before
}

// maySecret reports whether records of a kind must not be compressed together with the names that
// other clients have asked for. The size of the frame would confirm a guess at their content.
func maySecret(kind registry.Kind) bool { return kind == registry.KindValue || kind.Closed() }

func (c *child) sendHeritage() {
	heritage := c.parent.opts.Heritage(c.conn.Rights())
	if hash := maphash.Bytes(c.parent.seed, heritage); heritage != nil && hash != c.heritage {
		c.heritage = hash
		c.deliver(link.Small, append([]byte{kindHeritage}, heritage...))
	}
}

func (c *child) sendAnswers(l link.Lane) {
	m := message{head: binary.AppendUvarint([]byte{kindAnswers}, c.parent.opts.Stamp(c.conn))}
	// News has half of a message, so that neither it nor the answers hold up the other.
	for m.size < mostSmall {
		j, ok := c.claimNext(l, m.size < mostSmall/2)
		if !ok {
			break
		}
		c.gather(&m, l, j)
	}
	frames := m.alone
	if m.batch != nil {
		frames = append(frames, m.batch)
	}
	for i, frame := range frames {
		if i < len(frames)-1 && len(frame) <= mostSmall {
			c.conn.SendIn(l, c.conn.Pack(frame))
		} else {
			c.deliver(l, frame)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range m.claimed {
		c.releaseLocked(key)
	}
}

// gather reads a job, and adds it to a message unless it belongs into another lane.
func (c *child) gather(m *message, l link.Lane, j job) {
	it, may := c.read(&j)
	if to := c.laneFor(&j, sizeOf(&it)); may && j.claims && to != l {
		if c.move(j, to) {
			return
		}
		it = item{news: new(j.news())}
	}
	if j.claims {
		m.claimed = append(m.claimed, j.key)
	}
	if !j.isNews() {
		c.mu.Lock()
		c.open--
		c.mu.Unlock()
	}
	if may {
		c.noteSent(&it)
		c.compressAlone(&it)
		m.add(&it)
	}
}

// read returns the item of a job, and whether the leaf may hear of it. News becomes the record that
// has changed, if memory holds it.
func (c *child) read(j *job) (it item, may bool) {
	it.id = j.id
	if j.isNews() {
		held := false
		if may = j.key.Registry == ""; !may {
			it.answer, may, held = c.parent.opts.Cache.Held(j.key, c.conn.Rights().Reads)
		}
		if !held || c.parent.bases.isLacked(&c.holds, j.key) {
			return item{news: new(j.news())}, may
		}
	} else {
		it.answer = j.read()
	}
	a := &it.answer
	a.Record = c.parent.opts.Cache.Referring(a.Record)
	if a.Confirmed, a.Carried = j.anchor.ToLeaf(a.Confirmed, a.Carried); j.based && isBase(a.Record) {
		it.difference = c.parent.bases.difference(&c.holds, a.Record, false)
	}
	return it, true
}

// noteSent notes which record the leaf will have after an item.
func (c *child) noteSent(it *item) {
	a := &it.answer
	if it.news != nil || a.Failure != nil {
		return
	}
	rec := a.Record
	if a.Same {
		rec = c.parent.opts.Cache.InMemory(a.Key)
	}
	c.parent.bases.note(&c.holds, a.Key, rec)
}

// compressAlone gives a long record that has no difference one without a base.
func (c *child) compressAlone(it *item) {
	rec := it.answer.Record
	long := isBase(rec) && rec.Size() >= leastAlone
	if it.difference == nil && long && c.conn.Packs(rec.Size()) {
		it.difference = c.parent.bases.difference(&c.holds, rec, true)
	}
}

// sizeOf estimates the bytes of an item.
func sizeOf(it *item) int {
	switch a := &it.answer; {
	case it.difference != nil:
		return len(it.difference)
	case a.Record != nil:
		return a.Record.Size()
	default:
		return sizeOfList(a)
	}
}

func sizeOfList(a *ask.Answer) (size int) {
	for _, name := range a.Names {
		size += len(name)
		for _, tag := range a.Tags[name] {
			size += len(tag)
		}
	}
	return size
}

// deliver returns when a frame has left.
func (c *child) deliver(l link.Lane, frame []byte) { c.conn.Deliver(l, c.conn.Pack(frame)) }
