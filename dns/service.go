package dns

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// service answers a question about a service.
func (w *worker) service(t *target) ([]byte, outcome) {
	if w.port = ""; w.q.kind == typeSRV { // as in Consul, addresses do not depend on the port
		w.port = asString(t.port)
	}
	var err error
	for _, name := range t.registries {
		w.view = w.s.viewOf(name)
		if err = w.find(asString(t.service), asString(t.tag)); !isAbsent(err) {
			break
		}
	}
	switch {
	case errors.Is(err, registry.ErrDenied):
		return w.r.finish(codeRefused), answered
	case !w.patient && w.mustWait(&w.result.Answer, err) && (!isAbsent(err) || w.result.Stale || w.lastResort):
		return nil, later
	case err != nil && len(t.tag) == 0 && w.isAbove(asString(t.service), err):
		return w.none(codeOK), answered
	case isAbsent(err):
		return w.none(codeNoName), answered
	case err != nil:
		return w.failure(err), answered
	}
	if w.result.Unfiltered() != nil {
		w.r.explains = explainOther
	}
	ttl := w.ttlOf(&w.result.Answer)
	w.instances(t.datacenter, ttl)
	return w.finishRecords(ttl)
}

func isAbsent(err error) bool { return errors.Is(err, registry.ErrNotFound) }

// isFound reports whether a lookup found a service, even if a filter withholds it.
func isFound(err error) bool {
	return err == nil || errors.Is(err, registry.ErrDenied) || errors.Is(err, registry.ErrFilterFailed)
}

// isAbove reports whether a name whose lookup has failed is no service, but has
// names below it. Resolvers ask for it on their way to those, also in an outage.
func (w *worker) isAbove(name string, err error) bool {
	list := w.view.spellings.list.Load()
	if isAbsent(err) {
		return name[0] == '_' || list.above(name)
	}
	return !isFound(err) && !list.has(name) && (name[0] == '_' || list.above(name) && list.complete)
}

// errUnread means that it takes the list of services to know the answer.
var errUnread = errors.New("the list of services must be read")

// find looks up the service that a question means, and leaves it in w.result. With
// a tag, as in shop.web, that is web, or else shop/web, as Kubernetes names are.
// The list of services is read only if the name as it stands does not answer.
func (w *worker) find(name, tag string) error {
	w.nested = w.nested[:0]
	if tag != "" {
		w.nested = append(append(append(w.nested, tag...), '/'), name...)
	}
	list := w.view.spellings.list.Load()
	if list.current() || w.lastResort && list != nil {
		return w.findListed(list, name, tag)
	}
	if w.diverts(list, name) {
		if !w.patient {
			return errUnread
		}
		return w.findListed(w.view.readList(w.s.o.Timeout), name, tag)
	}
	err := w.findExactly(name, tag, w.patient)
	switch {
	case isFound(err):
		return err
	case !w.patient:
		return errUnread
	case isAbsent(err):
		list = w.view.readList(w.s.o.Timeout)
	default: // the client has waited for the registry already
		list = w.view.readList(w.s.o.Timeout / 8)
	}
	if w.diverts(list, name) {
		return w.findListed(list, name, tag)
	}
	return w.findNested(list, name, err)
}

// diverts reports whether a list has the service of the question under another
// name than the one that stands there.
func (w *worker) diverts(list *serviceList, name string) bool {
	return list.spelling(name) != "" || len(w.nested) > 0 && !list.has(name) && list.has(asString(w.nested))
}

// findListed lets the list choose among the names that a question may mean, because
// a registry that is down cannot say which of them do not exist.
func (w *worker) findListed(list *serviceList, name, tag string) error {
	if list.complete && list.spelling(name) == "" && w.diverts(list, name) {
		if err := w.findSpelled(list, asString(w.nested), ""); !isAbsent(err) {
			return err
		}
	}
	return w.findNested(list, name, w.findSpelled(list, name, tag))
}

// findNested goes on to shop/web after the lookup of web has ended with err. If that
// is a failure, it does so only if nothing is known of a service web.
func (w *worker) findNested(list *serviceList, name string, err error) error {
	nested := asString(w.nested)
	switch {
	case nested == "" || isFound(err):
		return err
	case isAbsent(err):
		return w.findSpelled(list, nested, "")
	case list.has(name) || !w.patient && !w.lastResort:
		return err
	case list.has(nested):
		return firstFound(w.findSpelled(list, nested, ""), err)
	}
	return firstFound(w.findExactly(nested, "", false), err)
}

// findSpelled looks up a service as the list spells it. The name in lower case may
// be newer than the list, or be how the node holds a service of a registry that
// ignores case.
func (w *worker) findSpelled(list *serviceList, name, tag string) error {
	spelled := list.spelling(name)
	if spelled == "" {
		return w.findExactly(name, tag, w.patient)
	}
	err := w.findExactly(spelled, tag, w.patient)
	switch {
	case isFound(err):
		return err
	case isAbsent(err):
		return w.findExactly(name, tag, w.patient)
	}
	return firstFound(w.findExactly(name, tag, false), err)
}

// firstFound returns the result of a lookup if that found a service, and else the
// failure that came before it.
func firstFound(err, failure error) error {
	if isFound(err) {
		return err
	}
	return failure
}

// findExactly looks up the service of exactly this name. If none of its instances
// has the tag or the port, another spelling of those counts.
func (w *worker) findExactly(name, tag string, fetch bool) error {
	err := w.ask(name, tag, w.port, fetch)
	if err != nil || tag == "" && w.port == "" || w.result.Selection.Len(w.result.Record) > 0 {
		return err
	}
	otherTag, otherPort := tag, w.port
	for i := range w.result.Record.Instances {
		in := &w.result.Record.Instances[i]
		t := slices.IndexFunc(in.Tags, func(t string) bool { return sameLabel(t, tag) })
		p := slices.IndexFunc(in.Endpoints, func(e registry.Endpoint) bool { return sameLabel(e.Name, w.port) })
		if tag != "" && t < 0 || w.port != "" && p < 0 {
			continue
		}
		if t >= 0 {
			otherTag = in.Tags[t]
		}
		if p >= 0 {
			otherPort = in.Endpoints[p].Name
		}
		if otherTag != tag || otherPort != w.port {
			return w.ask(name, otherTag, otherPort, fetch)
		}
	}
	return nil
}

// sameLabel reports whether two texts differ at most by case.
func sameLabel(a, b string) bool { return len(a) == len(b) && strings.EqualFold(a, b) }

func (w *worker) ask(name, tag, port string, fetch bool) error {
	w.lookup = registry.Query{Registry: w.view.registry, Name: name, Kind: registry.KindService, MaxAge: -1, OnlyCached: !fetch,
		Tentative: !w.patient && !w.lastResort, Timeout: w.s.o.Timeout, Select: registry.Select{Health: w.s.worst, Port: port}}
	if tag != "" {
		w.tags[0] = tag
		w.lookup.Select.Tags = w.tags[:]
	}
	err := w.s.o.Answerer.Answer(context.Background(), &w.lookup, &w.client, &w.result)
	if err != nil && registry.Hidden(err) {
		w.result.Answer, err = registry.Answer{}, registry.ErrNotFound
	}
	w.noteLookup(&w.result.Answer, err)
	if w.s.o.Read != nil && err == nil {
		w.s.o.Read(w.client.addr, w.result.Record.Key)
	}
	return err
}

const (
	staleTTL  = 30 // is what RFC 8767 says for stale answers
	frozenTTL = 5  // is the most for a frozen answer, so that the end of a freeze soon reaches clients
	doubtTTL  = 1  // is the most for an answer that the node is about to replace
)

// ttlOf returns how long a client may keep an answer, and marks the reply if that is
// stale. The long TTL is for an outage. While the registry works, the node will
// soon know better.
func (w *worker) ttlOf(a *registry.Answer) uint32 {
	ttl := min(w.s.ttl, uint32(max(a.TTL, 0)/time.Second))
	if a.Stale {
		ttl, w.r.explains = staleTTL, explainStale
		if !a.Lags() {
			ttl = min(w.s.ttl, frozenTTL)
		} else if inDoubt(a.Details) {
			ttl = min(w.s.ttl, doubtTTL)
		}
		if a.Bound > 0 {
			ttl = uint32(min(time.Duration(ttl), max(a.Bound-a.Age, 0)/time.Second))
		}
	}
	if a.Limited {
		ttl = uint32(min(time.Duration(ttl), a.Left/time.Second))
	}
	return ttl
}

// inDoubt reports whether a stale answer has another reason than a registry that
// fails or is slow.
func inDoubt(d registry.Details) bool {
	switch {
	case d&registry.DetailEmptyUnconfirmed != 0:
		return true
	case d&registry.DetailSIE != 0:
		return false
	}
	return d&(registry.DetailInvalidated|registry.DetailUnsynced) != 0 || d&(registry.DetailSWR|registry.DetailVerifyTimeout) == registry.DetailSWR
}
