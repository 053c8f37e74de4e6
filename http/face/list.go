package face

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A List is what a list of many names has. One name that cannot be had costs only
// itself.
type List struct {
	Found   []Found  // the names with a record
	Unknown []string // names that may have one, of which the node holds nothing while their registry fails
	Lack    error    // why the list may lack something; nil: it does not

	unreadable error // of a name that is left out, which matters only if no other is left
}

// NewList sorts the results of [Call.LookupAll], which it takes over. It leaves out
// names that do not exist, that a filter denies or fails on, or whose data cannot
// be read.
//
// It fails while the node is still loading names from a working registry, because
// clients delete what a list lacks, and the whole list is only seconds away. outage
// says that the list of names is stale. Timeouts then mean that the registry hangs,
// unless it has just answered for other names.
func NewList(results []Found, outage bool) (List, error) {
	l, err := gapsIn(results, outage)
	if err == nil {
		l.Found = slices.DeleteFunc(results, func(f Found) bool { return f.Err != nil })
	}
	return l, err
}

// gapsIn returns the list without Found, and leaves the results as they are.
func gapsIn(results []Found, outage bool) (List, error) {
	var l List
	late, answering := 0, answeringIn(results)
	for i := range results {
		f := &results[i]
		if f.Err == nil || errors.Is(f.Err, registry.ErrNotFound) || errors.Is(f.Err, registry.ErrDenied) {
			continue
		}
		why := fmt.Errorf("service %s: %w", f.Key, f.Err)
		if unreadable(f.Err) {
			l.unreadable = why
			continue
		}
		l.Lack = why
		switch {
		case errors.Is(f.Err, registry.ErrSurveyOver):
			return List{}, f.Err
		case errors.Is(f.Err, registry.ErrUnsynced): // also if a filter says so: another node has the whole list
			return List{}, l.Lack
		case errors.Is(f.Err, registry.ErrFilterFailed):
			continue
		case errors.Is(f.Err, registry.ErrRegistryTimeout):
			if late++; late > 1 && (!outage || answering[f.Key.Registry]) {
				return List{}, l.Lack
			}
		case errors.Is(f.Err, registry.ErrRateLimited), !errors.Is(f.Err, registry.ErrRegistryFailed):
			return List{}, l.Lack
		case unasked(f.Err) && answering[f.Key.Registry]: // the calls of a starved node time out, and open the circuit breaker
			return List{}, l.Lack
		}
		l.Unknown = append(l.Unknown, f.Key.Name)
	}
	return l, nil
}

// answeringIn returns the registries that have given this node one of the results just now.
func answeringIn(results []Found) map[string]bool {
	answering := map[string]bool{}
	for i := range results {
		f := &results[i]
		secondhand := f.Result.Details&(registry.DetailPeer|registry.DetailPartial) != 0
		if fetched := f.Err == nil && f.Result.Stored; fetched && !f.Result.Stale && !secondhand {
			answering[f.Key.Registry] = true
		}
	}
	return answering
}

// unasked reports whether a lookup has failed because this node did not make the call.
func unasked(err error) bool {
	lookup, ok := errors.AsType[*registry.LookupError](err)
	return ok && slices.ContainsFunc(lookup.Registries, func(o registry.Outcome) bool {
		up, ok := errors.AsType[*registry.UpstreamError](o.Err)
		return ok && up.Harmless
	})
}

// Empty returns why the list has no record although there may be some, or nil. Such
// a list would tell clients that there is nothing.
func (l *List) Empty() error {
	if len(l.Found) > 0 {
		return nil
	}
	return cmp.Or(l.Lack, l.unreadable)
}

// unreadable reports whether each registry that failed a lookup has answered, but
// with data that cannot be read.
func unreadable(err error) bool {
	lookup, ok := errors.AsType[*registry.LookupError](err)
	if !ok {
		return false
	}
	odd := false
	for _, o := range lookup.Registries {
		if o.Err == nil {
			continue
		}
		if up, ok := errors.AsType[*registry.UpstreamError](o.Err); !ok || !up.NameOnly || up.Timeout {
			return false
		}
		if _, unreached := errors.AsType[net.Error](o.Err); unreached { // the server or shard of this name
			return false
		}
		odd = true
	}
	return odd
}
