package http

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

// A stream sends the events of one watch. It remembers which names have
// changed, and not each change. If the client reads slowly, several changes of
// a name become one event with its newest state.
type stream struct {
	*eventWriter
	server  *Server
	port    *port
	ctx     context.Context // ends with the grant, or when the client has closed its connection
	to      registry.Subscribe
	query   registry.Query
	judged  judgement // the value of query.Select.Expr, if there is one
	attrs   *fixedAttrs
	filters *filterSet // under which the client has heard all
	sub     registry.Subscription
	names   []string
	failed  map[string]bool // names whose last event was eventUnavailable
	sent    map[string]told // the last event of each name, for up to maxTold names
	token   string          // a client that knows it has heard of all before; "": it has to hear all again

	withheld map[string]bool  // names that have failed, which the client was not told
	unsteady map[string]bool  // names that a filter may judge otherwise later
	asking   <-chan time.Time // says when they are looked up again; nil: there are none
	moves    uint64           // of the filters' verdicts, before they were last looked up

	footprint *footprint

	question question
	seat     *seat     // of the client, if others may send its events
	audience *audience // whose events these are; nil: those of one client
}

// told is the last event of a name. With it, a stream recognises a repetition.
type told struct {
	kind       string
	index      uint64
	unfiltered bool
}

// maxTold bounds the names of which a stream remembers the last event. For
// further names, it may send the same event twice.
const maxTold = 65536

// sendTo sends events until the client is gone, the server closes, or another stream goes on
// to send them, in which case the client stays.
func (w *stream) sendTo(out *eventWriter, end func()) (stays bool) {
	defer func() {
		if !stays {
			w.sub.Close()
			end()
		}
	}()
	w.eventWriter = out
	w.write("retry: 1000\n\n")
	w.flush()
	if w.sub.Resumed() {
		w.token = w.to.Resume
	} else {
		w.list()
	}
	return w.goOn()
}

func (w *stream) goOn() (stays bool) {
	ping, retry := time.NewTicker(pingEvery), time.NewTicker(retryEvery)
	defer ping.Stop()
	defer retry.Stop()
	for w.err == nil {
		if w.asking == nil && len(w.unsteady) > 0 {
			w.asking = time.After(w.server.askingPause(time.Now()))
		}
		if w.joins() {
			return true
		}
		select {
		case <-w.sub.Wake():
			w.server.watches.after(0, &judgement{}, func() {}) // the turn ends before anything is written, because the client may read slowly
			w.changes()
		case <-w.filters.replaced:
			w.server.watches.after(0, &judgement{}, func() {})
			w.filters, w.attrs = w.server.reader.filterSet.Load(), w.attrs.rezoned(w.server)
			w.list()
		case <-ping.C:
			w.write(": ping\n\n")
		case <-retry.C:
			w.retry()
		case <-w.asking:
			w.server.watches.after(0, &judgement{}, func() {})
			w.askAgain()
		case <-w.ctx.Done():
			return false
		case <-w.server.drained:
			return false
		}
		w.flush()
	}
	return false
}

// flush sends the events that were written.
func (w *stream) flush() {
	w.eventWriter.flush()
	if w.audience != nil {
		w.audience.send()
	}
}

// ended reports whether the stream must end.
func (w *stream) ended() bool {
	select {
	case <-w.server.drained:
		return true
	case <-w.ctx.Done():
		return true
	default:
		return w.err != nil
	}
}

// changes sends the newest state of each name that has changed. Only the last
// event has an id. If the connection breaks before it, the client resumes from
// the id before, and gets all of them again.
func (w *stream) changes() {
	names, token, reset := w.sub.Take(w.names[:0])
	w.names = names
	if reset {
		w.list()
		return
	}
	w.each(names, func(i int, e event) {
		id := ""
		if i == len(names)-1 {
			id = w.id(token)
		}
		w.send(e, id)
	})
	w.token = token
}

// id returns the id of the event after which the client has heard of all before token.
func (w *stream) id(token string) string { return w.filters.suffix(w.attrs.may).id(token) }

// retry looks up the names again that could not be loaded, and sends the events
// of those that now can be.
func (w *stream) retry() {
	names := slices.AppendSeq(slices.Collect(maps.Keys(w.failed)), maps.Keys(w.withheld))
	w.each(names, func(_ int, e event) {
		if e.kind != eventUnavailable || w.withheld[e.name] {
			w.send(e, "")
		}
	})
}

// askAgain sends the names whose unsteady verdicts have changed.
func (w *stream) askAgain() {
	began := time.Now()
	w.moves = w.filters.moves.Load()
	w.each(slices.Sorted(maps.Keys(w.unsteady)), func(_ int, e event) {
		if e.kind != eventUnavailable || w.sent[e.name].kind != "" {
			w.send(e, "")
		}
	})
	if w.asking = nil; len(w.unsteady) > 0 {
		w.asking = time.After(w.server.askingPause(began))
	}
}

// list sends the event reset, all services, and the event synced.
func (w *stream) list() {
	for !w.ended() {
		// Take the token before the list. Services that change meanwhile are
		// sent again afterwards.
		_, token, _ := w.sub.Take(w.names[:0])
		clear(w.failed)
		clear(w.sent)
		clear(w.withheld)
		clear(w.unsteady)
		w.token, w.moves = "", w.filters.moves.Load()
		w.write("event: reset\ndata: {}\n\n")
		w.flush()
		index, err := w.listAll()
		if err == nil && !w.ended() { // or the list is not complete
			w.event("synced", w.id(token), onePiece(`{"index":`+strconv.FormatUint(index, 10)+`}`))
			w.token = token
			w.flush()
			return
		}
		if !w.server.settle(w.ctx, time.Second) { // there is no list of names yet; the services that the client named were sent
			return
		}
	}
}

// listAll sends the services that the client named, and those with the prefix.
// It returns the highest index among them.
func (w *stream) listAll() (index uint64, err error) {
	send := func(_ int, e event) {
		index = max(index, e.index)
		w.send(e, "")
	}
	w.each(w.to.Names, send)
	if w.to.Prefix == nil {
		return index, nil
	}
	named := map[string]bool{}
	for _, n := range w.to.Names {
		named[n] = true
	}
	q := registry.NamesQuery{Registry: w.to.Registry, Prefix: *w.to.Prefix, Kind: w.to.Kind, Limit: maxLimit}
	read := func(q *registry.NamesQuery) (registry.NamesPage, error) {
		return w.server.reader.names(w.ctx, *q, w.attrs)
	}
	for page, err := range paging.Names(q, read) {
		if err != nil {
			return index, err
		}
		index = max(index, page.Index)
		names := make([]string, 0, len(page.Rows))
		for i := range page.Rows {
			if !named[page.Rows[i].Name] {
				names = append(names, page.Rows[i].Name)
			}
		}
		w.each(names, func(i int, e event) {
			if w.noteSteadiness(&e); e.kind != eventDelete { // the client has not heard of this name since the reset
				send(i, e)
			}
		})
		if w.ended() {
			break
		}
	}
	return index, nil
}

// These are the kinds of events that concern a single name.
const (
	eventUpsert      = "upsert"
	eventDelete      = "delete"
	eventUnavailable = "unavailable"
)

// An event tells the newest state of a name.
type event struct {
	kind, name string
	index      uint64
	data       pieces
	lasting    bool // trying again is useless until the service changes
	unfiltered bool // a filter has failed, and the service is sent again when it works
	respelled  bool // the prefix covers it, but the registry spells the name otherwise
	unsteady   bool // a filter may judge the name otherwise later
	denied     bool
	secret     bool // the prefix covers it, and a filter denies it or may have done so
}

// each looks up names, several at the same time, and calls send with their
// events in order.
func (w *stream) each(names []string, send func(i int, e event)) {
	events := make([]event, min(len(names), batchWorkers))
	for from := 0; from < len(names) && !w.ended(); from += len(events) {
		chunk := names[from:min(from+len(events), len(names))]
		if len(chunk) == 1 {
			events[0] = w.look(chunk[0])
		} else {
			var workers sync.WaitGroup
			for i := range chunk {
				workers.Go(func() {
					events[i] = event{kind: eventUnavailable, name: chunk[i]} // if it panics
					defer w.server.guardWorker()
					events[i] = w.look(chunk[i])
				})
			}
			workers.Wait()
		}
		if w.ctx.Err() != nil { // the rights may have changed during the lookups
			return
		}
		for i := range chunk {
			send(from+i, events[i])
		}
	}
}

// look returns the event for the present state of a name. If parameters or
// filters leave no instance, the service counts as deleted for this client. If
// a filter denies the request, the service is unavailable.
func (w *stream) look(name string) event {
	var result registry.Result
	q := w.query
	q.Name = name
	if q.Select.Expr != nil {
		judged := w.judged // a copy, because several names are looked up at the same time
		q.Select.Expr = &judged
	}
	err := w.server.resolve(w.ctx, &q, w.attrs, &result)
	w.server.builders.build(&result.Answer)
	e := event{name: name, index: result.Index, unsteady: result.Selection.Unsteady}
	e.denied, e.secret = errors.Is(err, registry.ErrDenied), err != nil && w.keepsSecret(name, err)
	e.respelled = err == nil && w.to.Prefix != nil && w.server.reader.control.Respelled(result.Record.Key) && !slices.Contains(w.to.Names, name)
	switch {
	case err == nil && (result.Selection.Len(result.Record) > 0 || len(result.Record.Instances) == 0):
		e.kind = eventUpsert
		e.data = registry.AnswerPieces(result.Record, &result.Selection, result.Age, result.Stale)
		if field := unfilteredField(result.Unfiltered()); field != "" {
			e.data, e.unfiltered = withField(field, e.data), true
		}
	case err == nil || errors.Is(err, registry.ErrNotFound):
		e.kind = eventDelete
		from := w.to.Registry
		if err == nil {
			from = result.Record.Key.Registry
		}
		data := registry.AppendString([]byte(`{"name":`), name)
		data = registry.AppendString(append(data, `,"registry":`...), from)
		data = strconv.AppendUint(append(data, `,"index":`...), result.Index, 10)
		e.data = onePiece(asString(append(data, '}')))
	default:
		p := problem.Of(err)
		p.Name = name
		e.kind, e.data, e.lasting = eventUnavailable, onePiece(asString(p.Append(nil))), p.Status == fasthttp.StatusBadRequest
	}
	return e
}

// keepsSecret reports whether a name whose lookup has failed may be one that filters keep
// from the client. Nobody can judge a record that is gone.
func (w *stream) keepsSecret(name string, err error) bool {
	r := w.server.reader
	if w.to.Prefix == nil || !r.denies(w.to.Registry) || slices.Contains(w.to.Names, name) {
		return false
	}
	lookup, ok := errors.AsType[*registry.LookupError](err)
	if !ok || len(lookup.Registries) == 0 || errors.Is(err, registry.ErrNotFound) {
		return true
	}
	ctx, cancel := context.WithTimeout(w.ctx, recordPatience)
	defer cancel()
	return slices.ContainsFunc(lookup.Registries, func(o registry.Outcome) bool {
		return r.admit(ctx, registry.Key{Registry: o.Registry, Name: name}, r.kindOf(o.Registry), w.attrs, &registry.Result{}) != nil
	})
}

func (w *stream) noteSteadiness(e *event) {
	if !e.unsteady {
		delete(w.unsteady, e.name)
	} else if !w.unsteady[e.name] {
		w.unsteady[strings.Clone(e.name)] = true
	}
}

// mayKnow reports whether the client may have heard of a name since the last reset.
func (w *stream) mayKnow(name string) bool {
	return w.sent[name].kind == eventUpsert || w.failed[name] || len(w.sent) >= maxTold
}

// send writes an event, unless it is a repetition, a secret, or of no service of its own.
func (w *stream) send(e event, id string) {
	if w.noteSteadiness(&e); e.secret && !w.mayKnow(e.name) {
		if e.kind == eventUnavailable && !e.denied {
			w.withheld[strings.Clone(e.name)] = true
		} else {
			delete(w.withheld, e.name)
		}
		return
	}
	delete(w.withheld, e.name)
	if e.respelled && w.sent[e.name].kind != eventUpsert { // a client that has got it before it was listed must hear of its changes
		delete(w.failed, e.name)
		return
	}
	if e.kind == eventUnavailable {
		if e.data == nil {
			e.data = onePiece(asString(problem.Internal.Because("the error is in the log").Append(nil)))
		}
		if e.lasting {
			delete(w.failed, e.name)
		} else {
			w.failed[strings.Clone(e.name)] = true
		}
		delete(w.sent, e.name)
	} else {
		if delete(w.failed, e.name); e.unfiltered {
			w.failed[strings.Clone(e.name)] = true
		}
		now := told{e.kind, e.index, e.unfiltered}
		if w.sent[e.name] == now {
			return // nothing has changed; if the connection breaks here, the name is sent again
		}
		if len(w.sent) < maxTold {
			w.sent[strings.Clone(e.name)] = now
		} else {
			delete(w.sent, e.name)
		}
	}
	w.noteFootprint()
	w.event(e.kind, id, e.data)
	if w.audience != nil && len(w.audience.events) > mostUnsent {
		w.flush()
	}
}

func (w *stream) noteFootprint() {
	names := len(w.to.Names) + len(w.names) + len(w.sent) + len(w.failed) + len(w.withheld) + len(w.unsteady)
	if w.to.Prefix != nil && w.token == "" {
		names += maxLimit // a page of the list
	}
	w.footprint.names.Store(int64(names))
}
