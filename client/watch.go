package client

import (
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
	Resume   string   // the Event.ID after which to continue, on the same node; "": begin with a list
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
// and a full list. If the node refuses the watch with a status 4xx other than
// 429, another try would not help, and the watch ends with that *Problem.
// Otherwise the last error is the one of ctx.
func (c *Client) Watch(ctx context.Context, q WatchQuery) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		w := watch{c: c, q: q, id: q.Resume, retry: firstRetry, handle: func(f frame) error {
			event, err := decodeEvent(f)
			if err == nil && event.Kind != "" && !yield(event, nil) {
				err = errStopped
			}
			return err
		}}
		for {
			err := w.follow(ctx)
			if errors.Is(err, errStopped) {
				return
			}
			if end := final(ctx, err); end != nil {
				yield(Event{}, end)
				return
			}
			w.failures, w.after = w.failures+1, 0
			if p, ok := errors.AsType[*Problem](err); ok {
				w.after = min(p.RetryAfter, lastRetry)
			}
		}
	}
}

// final returns the error that ends a watch, or nil if another try may help.
func final(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if p, ok := errors.AsType[*Problem](err); ok && p.Status < 500 && p.Status != http.StatusTooManyRequests {
		return p
	}
	return nil
}

// errStopped says that the caller has left the loop.
var errStopped = errors.New("watch stopped by its consumer")

// A watch follows a stream of events over all its connections.
type watch struct {
	c        *Client
	q        WatchQuery
	view     string // what the events have; "": services
	id       string
	handle   func(frame) error // handles an event; after an error, the watch gets the event again
	retry    time.Duration     // the first pause, as the server wants it
	failures int               // connections lost since the last event
	after    time.Duration     // the shortest pause that a refusal asked for
}

// follow waits if the last connection was lost. Then it connects, and passes on
// events until the connection ends.
func (w *watch) follow(whole context.Context) error {
	if w.failures > 0 {
		if err := retry.Sleep(whole, w.backoff()); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancelCause(whole)
	defer cancel(nil)
	silence := time.AfterFunc(w.c.silence, func() { cancel(errors.New("silent for too long")) })
	defer silence.Stop()
	resp, err := w.connect(ctx)
	if err == nil {
		defer resp.Body.Close()
		err = w.read(newFrameReader(&noisyReader{resp.Body, func() { silence.Reset(w.c.silence) }}))
	}
	if errors.Is(err, errStopped) || final(whole, err) != nil {
		return err
	}
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	if w.failures == 0 { // otherwise the log has said so already
		w.c.log.Warn("watch lost", "node", w.c.base, "err", err)
	}
	return err
}

// backoff returns the next pause. The pause doubles with each failure. Half of
// it is random, so that the clients of a restarting node do not all come back
// at once.
func (w *watch) backoff() time.Duration {
	d := retry.Backoff{Min: w.retry, Max: lastRetry}.After(w.failures)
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
	req, err := w.c.request(ctx, call{path: "/v1/watch", query: v, header: header})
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
	return nil, problemOf(answer{resp.StatusCode, resp.Header, body})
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
		if w.id = f.id; w.failures > 0 {
			w.c.log.Info("watch back", "node", w.c.base)
			w.failures = 0
		}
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
