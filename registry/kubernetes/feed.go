package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	pageSize     = 500
	pageTime     = time.Minute            // how long a page of a list may take
	firstSign    = 10 * time.Second       // how long the API may take to accept a watch
	lateEnd      = 10 * time.Second       // how much later than asked for it may end a watch
	catchUp      = 100 * time.Millisecond // how long after the begin of a watch the changes have come that it had missed
	shortWatch   = time.Second            // if watches end sooner than this, the next one waits
	firstPause   = 100 * time.Millisecond
	longestPause = 5 * time.Second
	refusedPause = time.Minute // before asking again for Services that the role does not allow
)

// A feed keeps one resource in a mirror in step: that of one namespace, or of
// all. It lists the objects once, and then watches them.
type feed struct {
	*resource
	f         *follower
	namespace string // "": all
	selector  string

	version string // the resourceVersion from which a watch goes on; "": a list is needed
	list    uint64 // the number of the last list
	whole   bool   // the next list must come as one page, because the API forgot the place of the next one

	// The lock of the follower protects the fields below.
	heard  time.Time // when the API last confirmed what the mirror has; zero: not since the follower runs, or the feed broke
	err    error     // why it does not at the moment
	failed time.Time // since when
}

// run works until ctx ends.
func (d *feed) run(ctx context.Context) {
	backoff := retry.Backoff{Min: firstPause, Max: longestPause, Jitter: 0.5}
	for failures := 0; ctx.Err() == nil; {
		began := time.Now()
		err := d.turn(ctx)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errExpired) {
			d.f.lapsed(d)
			d.version, err = "", nil
		}
		if err == nil && time.Since(began) >= shortWatch {
			failures = 0
			continue
		}
		failures++
		wait := backoff.After(failures)
		if up, ok := errors.AsType[*registry.UpstreamError](err); ok {
			wait = max(wait, up.RetryAfter)
		}
		if d.f.failed(d, err) {
			wait = refusedPause
		}
		if retry.Sleep(ctx, wait) != nil {
			return
		}
	}
}

// turn watches the objects once. Before that, it lists them if that is needed, or
// else asks whether the store answers.
func (d *feed) turn(ctx context.Context) error {
	asked := time.Now()
	ready := d.relist
	if d.version != "" {
		ready = d.probe
	}
	if err := ready(ctx); err != nil {
		return err
	}
	return d.watch(ctx, asked)
}

// probe asks for a list with one object. An API server whose store has failed
// accepts watches, and stays silent, as it does if the store went back to an older
// state.
func (d *feed) probe(ctx context.Context) error {
	q := d.query()
	q.Set("limit", "1")
	_, now, err := d.f.s.pageWithin(ctx, firstSign, d.resource, d.namespace, q, true)
	if err == nil && byVersion(now.ResourceVersion, d.version) < 0 {
		return errExpired
	}
	return err
}

// relist reads all pages of a list into the mirror, and removes what is not
// there any more.
func (d *feed) relist(ctx context.Context) error {
	next, count, began := "", 0, time.Now()
	d.list++
	for {
		q := d.query()
		if !d.whole {
			q.Set("limit", strconv.Itoa(pageSize))
		}
		if next != "" {
			q.Set("continue", next)
		}
		objects, head, err := d.f.s.pageWithin(ctx, pageTime, d.resource, d.namespace, q, d.f.bare)
		if errors.Is(err, errExpired) && next != "" {
			d.whole = true
		}
		if err != nil {
			return err
		}
		for _, o := range objects {
			d.f.changed(d.f.mirror.put(d.resource, o, d.list))
		}
		count += len(objects)
		if next = head.Continue; next != "" {
			continue
		}
		if err := d.suspicious(count); err != nil {
			return err
		}
		d.f.changed(d.f.mirror.sweep(d.resource, d.namespace, d.list))
		d.version, d.whole = head.ResourceVersion, false
		d.f.listed(d, began)
		return nil
	}
}

// suspicious returns an error if a cluster seems to have lost everything. It
// always has a Service for its own API.
func (d *feed) suspicious(count int) error {
	if count > 0 || d.namespace != "" || d.selector != "" || d.plural != services().plural || !d.f.mirror.hasServices() {
		return nil
	}
	return d.f.s.api.failed(errors.New("the API server lists no Service any more, not even its own, so it may have lost its data"))
}

// query returns the parameters of all requests of the feed.
func (d *feed) query() url.Values {
	q := url.Values{}
	if d.selector != "" {
		q.Set("labelSelector", d.selector)
	}
	return q
}

// An event is one message of a watch.
type event struct {
	Type   string
	Object json.RawMessage
}

// watch follows changes until the API ends the watch, which it does after a while
// by itself. asked is when the API was last asked for what the mirror has.
func (d *feed) watch(ctx context.Context, asked time.Time) error {
	window := d.f.s.o.Window - rand.N(d.f.s.o.Window/8+1) // so that watches that began together drift apart
	seconds := max(1, int(window/time.Second))
	q := d.query()
	for key, value := range map[string]string{"watch": "1", "allowWatchBookmarks": "true", "resourceVersion": d.version, "timeoutSeconds": strconv.Itoa(seconds)} {
		q.Set(key, value)
	}
	// The end of ctx closes the body, and not the request's context. Otherwise the
	// connection would still be busy for a moment when the watch has returned.
	request, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	silence := time.AfterFunc(min(firstSign, d.f.s.o.Window), func() { cancel(errSilent) })
	defer silence.Stop()
	accepted := context.AfterFunc(ctx, func() { cancel(ctx.Err()) })
	body, err := d.f.s.api.get(request, d.path(d.namespace), q, accept("PartialObjectMetadata", d.f.bare))
	accepted()
	if err != nil {
		return d.ended(request, err)
	}
	defer body.Close()
	defer context.AfterFunc(ctx, func() { _ = body.Close() })()
	silence.Reset(time.Duration(seconds)*time.Second + min(lateEnd, d.f.s.o.Window))
	defer time.AfterFunc(catchUp, func() { d.f.confirmed(d, asked) }).Stop()
	return d.ended(request, d.follow(body))
}

// follow applies the events of a watch until it ends, and returns the reason.
func (d *feed) follow(body io.Reader) error {
	began := time.Now()
	for events := newDecoder(body); ; {
		var e event
		if err := events.next(&e); err != nil {
			return err
		}
		if err := d.take(&e); err != nil {
			return err
		}
		if now := time.Now(); now.Sub(began) > catchUp {
			d.f.confirmed(d, now)
		}
	}
}

var errSilent = errors.New("the API server does not answer a watch, nor end it in time")

// ended returns why a watch ended, or nil if the API ended it as it should.
func (d *feed) ended(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); errors.Is(cause, errSilent) {
		return &registry.UpstreamError{Registry: d.f.s.o.Name, Timeout: true, Err: cause}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return d.f.s.api.failed(err)
}

// take applies one event to the mirror.
func (d *feed) take(e *event) error {
	if e.Type == "ERROR" {
		var s status
		if err := json.Unmarshal(e.Object, &s); err != nil {
			return d.f.s.api.failed(err)
		}
		return s.err(d.f.s.o.Name)
	}
	var m objectMeta
	if err := json.Unmarshal(e.Object, &m); m.Metadata.ResourceVersion == "" {
		return d.f.s.api.failed(fmt.Errorf("the answer is no watch of Kubernetes: %w", cmp.Or(err, errors.New("an event without resourceVersion"))))
	}
	if byVersion(m.Metadata.ResourceVersion, d.version) < 0 {
		return errExpired // the store went back to an older state
	}
	d.version = m.Metadata.ResourceVersion
	switch e.Type {
	case "ADDED", "MODIFIED":
		if o := d.f.s.parse(d.resource, e.Object, d.f.bare); o != nil {
			d.f.changed(d.f.mirror.put(d.resource, o, d.list))
		}
	case "DELETED":
		d.f.changed(d.f.mirror.remove(d.resource, m.Metadata.Namespace+"/"+m.Metadata.Name))
	case "BOOKMARK":
	default:
		return d.f.s.api.failed(fmt.Errorf("the answer is no watch of Kubernetes: an event of type %q", short(e.Type)))
	}
	return nil
}
