package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// A WatchQuery says what a watch follows: single names, all names with a
// prefix, or both.
type WatchQuery struct {
	Services []string // at most 1000
	Prefix   *string  // nil: no prefix; "": all names
	Query             // Registry and the selection of instances apply, but not MaxAge and ETag
	Resume   string   // the Event.ID after which to continue, which only its node can; "": begin with a list
}

// An EventKind names what an event reports.
type EventKind string

// The kinds of events. A watch begins with Reset, an Upsert for each service,
// and Synced. After that it reports changes.
const (
	Upsert      EventKind = "upsert"      // Service is the present state
	Delete      EventKind = "delete"      // the service is gone, does not exist, or is hidden by the selection
	Unavailable EventKind = "unavailable" // a named service could not be loaded yet; Problem says why
	Synced      EventKind = "synced"      // the list since Reset is complete
	Reset       EventKind = "reset"       // forget everything; a full list follows
)

// An Event is one thing that a watch reports.
type Event struct {
	Kind     EventKind
	ID       string // resumes a watch after this event; "": inside a list
	Name     string
	Registry string
	Index    uint64
	Service  *Service // of Upsert
	Problem  *Problem // of Unavailable
}

const (
	firstRetry = time.Second
	lastRetry  = 30 * time.Second
)

// Watch follows services until ctx ends or the caller leaves the loop. If the
// connection is lost, Watch connects again, and no change is missed. It resumes
// after the last event or, if the node cannot do that, begins again with Reset
// and a full list. Another node always begins so. If all nodes refuse the watch with a
// status 4xx other than 429, another try would not help, and the watch ends with a *Problem.
// Otherwise the last error is the one of ctx.
func (c *Client) Watch(ctx context.Context, q WatchQuery) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		w := watch{c: c, node: int(c.nodes.inUse.Load()), q: q, id: q.Resume, retry: firstRetry, handle: func(f frame) error {
			event, err := decodeEvent(f)
			if err == nil && event.Kind != "" && !yield(event, nil) {
				err = errStopped
			}
			return err
		}}
		for pauses := 0; ; {
			err := w.follow(ctx, pauses)
			if errors.Is(err, errStopped) {
				return
			}
			over, refusal := w.moveOn(err)
			if end := cmp.Or(ctx.Err(), refusal); end != nil {
				yield(Event{}, end)
				return
			}
			if pauses = 0; over {
				pauses = w.rounds
			}
		}
	}
}

// isRefusal reports whether another try at the same node would not help.
func isRefusal(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.Status < 500 && p.Status != http.StatusTooManyRequests
}

// errStopped says that the caller has left the loop.
var errStopped = errors.New("watch stopped by its consumer")

// A watch follows a stream of events over all its connections.
type watch struct {
	c      *Client
	q      WatchQuery
	view   string // what the events have; "": services
	id     string
	handle func(frame) error // handles an event; after an error, the watch gets the event again
	retry  time.Duration     // the first pause, as the server wants it
	after  time.Duration     // the shortest pause that a refusal asked for
	lost   bool              // no event has come since a connection was lost

	node     int     // the position of the node that is followed
	tried    int     // how many nodes have failed in this round
	refusals []error // of those
	rounds   int     // how often all nodes have failed since the last event
}

// moveOn turns to the next node after an error. It reports whether each node has now
// had its turn, and returns an error if all have refused.
func (w *watch) moveOn(err error) (over bool, refusal error) {
	nodes := w.c.nodes.urls
	if w.tried == 0 {
		w.refusals, w.after = nil, 0
	}
	if p, ok := errors.AsType[*Problem](err); ok {
		w.after = max(w.after, min(p.RetryAfter, lastRetry))
	}
	if isRefusal(err) {
		w.refusals = append(w.refusals, fmt.Errorf("%s: %w", nodes[w.node], err))
	}
	w.node, w.tried = (w.node+1)%len(nodes), (w.tried+1)%len(nodes)
	if w.tried > 0 {
		return false, nil
	}
	switch w.rounds++; {
	case len(w.refusals) < len(nodes): // the others may only be away
		return true, nil
	case len(nodes) == 1:
		return true, err
	}
	return true, errors.Join(w.refusals...)
}

// follow waits as after so many failures. Then it connects, and passes on
// events until the connection ends.
func (w *watch) follow(whole context.Context, failures int) error {
	if failures > 0 {
		if err := retry.Sleep(whole, w.backoff(failures)); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancelCause(whole)
	defer cancel(nil)
	began, limit := time.Now(), w.c.silence
	if w.rounds == 0 && w.tried < len(w.c.nodes.urls)-1 { // later rounds wait, in case all nodes are slow
		limit = min(limit, patience(ctx, 0))
	}
	silence := time.AfterFunc(limit, func() { cancel(errors.New("silent for too long")) })
	defer silence.Stop()
	resp, err := w.connect(ctx)
	if err == nil {
		defer resp.Body.Close()
		silence.Reset(w.c.silence)
		err = w.read(newFrameReader(&noisyReader{resp.Body, func() { silence.Reset(w.c.silence) }}))
		if !w.lost && time.Since(began) > lastRetry {
			w.tried = 0 // what the other nodes said is long ago
		}
	}
	if errors.Is(err, errStopped) || whole.Err() != nil || isRefusal(err) {
		return err
	}
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	if !w.lost { // otherwise the log has said so already
		w.c.log.Warn("watch lost", "node", w.c.nodes.urls[w.node], "err", err)
	}
	w.lost = true
	return err
}

// backoff returns the next pause. The pause doubles with each failure. Half of
// it is random, so that the clients of a restarting node do not all come back
// at once.
func (w *watch) backoff(failures int) time.Duration {
	d := retry.Backoff{Min: w.retry, Max: lastRetry}.After(failures)
	return max(d/2, w.after) + rand.N(d/2+1)
}

func (w *watch) connect(ctx context.Context) (*http.Response, error) {
	v := url.Values{}
	w.q.selection(v)
	set(v, "kind", string(w.q.Kind))
	set(v, "registry", w.q.Registry)
	set(v, "view", w.view)
	for _, name := range w.q.Services {
		v.Add("service", name)
	}
	if w.q.Prefix != nil {
		v.Set("prefix", *w.q.Prefix)
	}
	header := w.q.Query.header()
	header.Del("If-None-Match")
	header.Set("Accept", "text/event-stream")
	if w.id != "" {
		header.Set("Last-Event-ID", w.id)
	}
	req, err := w.c.request(ctx, w.node, call{path: "/v1/watch", query: v, header: header})
	if err != nil {
		return nil, err
	}
	resp, err := w.c.http.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream") {
		return resp, nil
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return nil, err
	}
	return nil, problemOf(answer{status: resp.StatusCode, header: resp.Header, body: body})
}

// read passes on events until the stream ends.
func (w *watch) read(frames *frameReader) error {
	frames.id = w.id
	for {
		f, err := frames.next()
		if frames.retry > 0 {
			w.retry = min(frames.retry, lastRetry)
		}
		if err != nil {
			return err
		}
		// Events in a list have no ids. If the connection is lost inside the
		// list, the watch must not resume after an event before it, because the
		// caller has just forgotten everything. So the last id is dropped.
		if f.event == string(Reset) {
			f.id, frames.id = "", ""
		}
		if err := w.handle(f); err != nil {
			return err
		}
		if w.lost {
			w.c.log.Info("watch back", "node", w.c.nodes.urls[w.node])
		}
		w.id, w.lost, w.rounds = f.id, false, 0
	}
}

// decodeEvent reads the data of an event. If this client does not know the kind
// of the event, the result has no Kind.
func decodeEvent(f frame) (Event, error) {
	e := Event{Kind: EventKind(f.event), ID: f.id}
	bad := func(err error) (Event, error) { return Event{}, fmt.Errorf("watch event %s: %w", f.event, err) }
	switch e.Kind {
	case Upsert:
		s, err := decodeService([]byte(f.data))
		if err != nil {
			return bad(err)
		}
		e.Service, e.Name, e.Registry, e.Index = s, s.Name, s.Registry, s.Index
	case Unavailable:
		e.Problem = &Problem{}
		if err := json.Unmarshal([]byte(f.data), e.Problem); err != nil {
			return bad(err)
		}
		e.Name, e.Registry = e.Problem.Name, e.Problem.Registry
	case Delete, Synced, Reset:
		if f.data == "" {
			break
		}
		var d struct {
			Name     string
			Registry string
			Index    uint64
		}
		if err := json.Unmarshal([]byte(f.data), &d); err != nil {
			return bad(err)
		}
		e.Name, e.Registry, e.Index = d.Name, d.Registry, d.Index
	default:
		e.Kind = ""
	}
	return e, nil
}

// A noisyReader calls heard whenever data has arrived.
type noisyReader struct {
	r     io.Reader
	heard func()
}

func (n *noisyReader) Read(p []byte) (int, error) {
	count, err := n.r.Read(p)
	if count > 0 {
		n.heard()
	}
	return count, err
}
