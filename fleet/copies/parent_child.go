package copies

import (
	"net/http"
	"sync"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/netio/transfer"
	"github.com/edgecache/edgecache/registry"
)

// A child is what a parent keeps for one connection.
type child struct {
	parent   *Parent
	conn     *link.Conn
	bodies   *transfer.Mux
	heritage uint64        // a hash of the last one that was sent; only the sender of [link.Small] uses it
	turn     chan struct{} // has a value while the head of a response waits to leave
	holds    holdings

	mu       sync.Mutex // protects the fields below
	bequeath bool       // the heritage may have changed
	open     int        // how many questions are unanswered
	lanes    [link.Lanes]lane
	claims   map[registry.Key][]job // see parent_lanes.go
	asked    *interest              // nil: the leaf has asked for nothing
	anchor   core.Anchor            // of the newest questions
}

// reloaded has the heritage sent, if that has changed.
func (c *child) reloaded() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bequeath = true
	c.startLocked(link.Small)
}

func (c *child) hear(n ask.News, hash uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asked != nil && (n.Registry == "" || c.asked.has(hash)) {
		c.addNewsLocked(n)
	}
}

// takeQuestions acts on a frame of kindQuestions or kindRequest.
func (c *child) takeQuestions(kind byte, body []byte) error {
	came := c.parent.opts.Cache.Time()
	parse := parseQuestions
	if kind == kindRequest {
		parse = parseRequest
	}
	sent, questions, err := parse(body)
	if err != nil {
		return err
	}
	return c.answer(core.Anchor{Sent: sent, Came: came}, questions)
}

// answer answers at once what memory has, all in one frame, and each of the rest when it is fetched.
func (c *child) answer(at core.Anchor, questions []question) error {
	if err := c.admit(at, questions); err != nil {
		return err
	}
	o, rights, ctx := &c.parent.opts, c.conn.Rights(), c.conn.Context()
	var ready []job
	for _, q := range questions {
		if q.Since != 0 {
			q.Since = at.ToParent(q.Since)
		}
		if q.Batch != 0 {
			q.Batch = at.ToParent(q.Batch)
		}
		q.Writes = rights.Write && rights.Reaches(q.Registry)
		j := job{id: q.id, key: q.Key, anchor: at, renews: q.Renews, based: q.Have != 0}
		if j.read = o.Cache.Prepare(ctx, q.Question, rights.Reads, false); j.read != nil {
			ready = append(ready, j)
			continue
		}
		if q.Headers != "" {
			q.Own = func(resp *http.Response) { c.handDown(q.id, resp) }
		}
		c.parent.running.Go(func() {
			j.read = o.Cache.Prepare(ctx, q.Question, rights.Reads, true)
			c.enqueue(j)
		})
	}
	c.enqueue(ready...)
	return nil
}

// admit counts the questions, and notes what they are about before their answers are read.
func (c *child) admit(at core.Anchor, questions []question) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open += len(questions); c.open > Window {
		return errTooMany
	}
	if c.anchor = at; c.asked == nil {
		c.asked = new(interest)
	}
	for _, q := range questions {
		c.asked.add(c.parent.hash(ask.News{Key: q.Key, List: q.Name == ""}))
		c.asked.add(c.parent.hash(ask.News{Key: registry.Key{Registry: q.Registry}}))
	}
	return nil
}
