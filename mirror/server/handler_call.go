package server

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// allHeaders stands for the name of a header if a handler has read all.
const allHeaders = "*"

var errIdle = fmt.Errorf("the handler has neither answered nor fetched in time: %w", context.DeadlineExceeded)

// A call implements [web.Call].
type call struct {
	*asker // detached

	ctx          context.Context // ends the fetches, and their bodies
	cancel       context.CancelCauseFunc
	body         *web.Body // reads from uploadHandle
	uploadHandle *uploadHandle
	began        time.Time

	goesOn atomic.Pointer[web.Result] // nil unless the handler has answered, and still works

	mu      sync.Mutex // protects the fields below
	trace   []read     // in the order in which they began
	ready   []*input   // what [call.confirm] has fetched, and the handler has not asked for yet
	waiting int        // fetches without a head
	idle    *time.Timer
	over    bool // the handler has answered

	position *registry.Position // see [call.firstPosition]
}

// A read is something that a handler has asked for: a header, or a fetch.
type read struct {
	header string
	order  *order
	input  *input // nil: the fetch has failed, or still goes on
}

// isUnique reports whether no other request could tell that it would read the same.
func (r read) isUnique() bool { return r.header == "" && (r.input == nil || r.input.identity == key{}) }

func newCall(ctx context.Context, a *asker) *call {
	k := &call{asker: a, began: time.Now()}
	k.ctx, k.cancel = context.WithCancelCause(ctx)
	k.idle = time.AfterFunc(a.setup.Timeout, func() { k.cancel(errIdle) })
	return k
}

// end returns what the handler has read. Bodies can still be passed on.
func (k *call) end() []read {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.over = true
	k.idle.Stop()
	return k.trace
}

// abandon is called when nobody wants the answer any more. Work after the response goes on, and only its download ends.
func (k *call) abandon(cause error) {
	if result := k.goesOn.Load(); result != nil {
		result.Body.Close()
	} else {
		k.cancel(cause)
	}
}

func (k *call) close() {
	k.end()
	k.abandon(nil)
	if result := k.goesOn.Load(); result != nil {
		k.server.linger(result.Done, k.cancel)
	}
	if k.body != nil {
		k.body.Close()
	}
}

func (k *call) Method() string     { return k.method }
func (k *call) URL() string        { return k.scheme + k.shownHost() + k.target }
func (k *call) Body() *web.Body    { return k.body }
func (k *call) Client() netip.Addr { return k.guest.ClientIP() }

func (k *call) Header(name string) []string {
	k.noteHeader(name)
	return k.values(name)
}

func (k *call) Headers() http.Header {
	k.noteHeader(allHeaders)
	all := k.fields.Header()
	maps.DeleteFunc(all, func(name string, _ []string) bool { return isOfNode(name) })
	return all
}

// maxHeaderReads bounds a trace. A handler that reads more headers has read all.
const maxHeaderReads = 64

func (k *call) noteHeader(name string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.trace) >= maxHeaderReads+web.MostFetches && !isOfNode(name) {
		name = allHeaders
	}
	if !k.over && !slices.Contains(k.trace, read{header: name}) {
		k.trace = append(k.trace, read{header: name})
	}
}

// seenFields returns the client's headers that the handler may know.
func (k *call) seenFields() (seen mirror.Fields) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.over || slices.Contains(k.trace, read{header: allHeaders}) {
		return k.fields
	}
	for _, f := range k.fields {
		if slices.Contains(k.trace, read{header: f.Name}) {
			seen = append(seen, f)
		}
	}
	return seen
}

func (k *call) Sample() web.Sample {
	if k.method != http.MethodGet {
		return nil
	}
	sampled := *k.asker
	sampled.trial = true
	return func(ctx context.Context) web.Call {
		a := sampled
		a.fetches = new(atomic.Int32)
		again := newCall(ctx, &a)
		context.AfterFunc(ctx, again.close)
		return again
	}
}

func (k *call) Fetch(ctx context.Context, r *web.Request) (*web.Response, error) {
	hit, rest := k.Begin(r)
	if hit != nil {
		return hit, nil
	}
	return rest(ctx)
}

// Begin implements [web.Beginner].
func (k *call) Begin(r *web.Request) (*web.Response, web.Rest) {
	o, err := k.orderOf(r, k.editsOf(r.Header))
	if k.fetches.Add(1) > web.MostFetches {
		err = fmt.Errorf("%w: at most %d fetches for one request", web.ErrTooMany, web.MostFetches)
	}
	if err == nil {
		err = k.checkWrite(o)
	}
	at, in := k.beginFetch(o, err)
	if err != nil {
		return nil, func(context.Context) (*web.Response, error) { return nil, err }
	}
	var rest pending
	if in == nil {
		in, rest = k.place(o, r.Body)
	}
	if in != nil {
		k.endFetch(at, in)
		return k.responseOf(in, r), nil
	}
	return nil, func(ctx context.Context) (*web.Response, error) {
		in, err := rest(ctx)
		if k.endFetch(at, in); err != nil {
			return nil, err
		}
		return k.responseOf(in, r), nil
	}
}

func (k *call) responseOf(in *input, to *web.Request) *web.Response {
	in.Location = k.locationOf(in, to.URL)
	return &in.Response
}

// beginFetch notes a fetch, and returns its response if that is there already. Of all that are
// refused, one is enough to say that the result cannot be kept.
func (k *call) beginFetch(o *order, refused error) (at int, ready *input) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if refused != nil {
		if !k.over && !slices.Contains(k.trace, read{}) {
			k.trace = append(k.trace, read{})
		}
		return 0, nil
	}
	if k.waiting++; k.over {
		return 0, nil
	}
	k.idle.Stop()
	k.trace = append(k.trace, read{order: o})
	if i := slices.IndexFunc(k.ready, func(in *input) bool { return in != nil && in.order.id == o.id }); i >= 0 {
		ready, k.ready[i] = k.ready[i], nil
	}
	return len(k.trace) - 1, ready
}

func (k *call) endFetch(at int, in *input) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.waiting--; k.over {
		return
	}
	if k.trace[at].input = in; k.waiting == 0 {
		k.idle.Reset(k.setup.Timeout)
	}
}

// confirm fetches the inputs of a kept result, of which some are stale, and reports whether they are still the
// same. Otherwise the handler gets these responses, so that the origin is asked only once.
func (k *call) confirm(known recalled) bool {
	k.idle.Stop()
	k.ready = make([]*input, len(known.inputs))
	var fetching sync.WaitGroup
	for i, old := range known.inputs {
		fetching.Go(func() { k.ready[i], _ = k.carryOut(k.ctx, old.order, nil) }) // nil differs from any input
	}
	fetching.Wait()
	same := slices.EqualFunc(k.ready, known.inputs, func(now, old *input) bool { return now != nil && now.identity == old.identity })
	if r := known.result; same && !r.expired() && r.holdFor(k.ready) && r.hasBodyIn(k.ready) && k.mayRepeat(r) {
		return true
	}
	k.idle.Reset(k.setup.Timeout)
	return false
}
