package server

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A client's request has one outcome, however many fetches its handler makes. Those are counted apart.
// The forecast gets them as the details of that request, which an outage answers only if it answers them all.
// The read of a binding is a request to its registry, as if the client had looked the name up itself.

// maxDetailed bounds the fetches that the forecast's sample keeps for one request.
const maxDetailed = 16

// countBound counts the read of a binding. in and err are those of [asker.lookUpBound].
func (a *asker) countBound(o *order, in *input, err error) {
	if a.trial {
		return
	}
	r := traffic.Request{Source: o.bound.record.Registry, Name: o.bound.record.Name, Details: &o.bound.details,
		Client: traffic.Client{Address: a.guest.ClientIP(), Token: a.guest.ClientToken(), Way: "binding"}}
	switch {
	case err != nil:
		r.Outcome = traffic.OfLookup(&registry.Answer{}, err)
	case in.record == nil:
		r.Outcome = traffic.Negative
	default:
		r.Outcome = traffic.OfLookup(&in.answer, nil)
	}
	r.Warms = slices.ContainsFunc(a.fields, func(f mirror.Field) bool {
		return f.Name == "Cache-Control" && strings.Contains(f.Value, headers.Warming)
	})
	a.server.control.Traffic().Count(&r)
}

// detailedFetches returns the fetches that stand for the request in the forecast, or nil if it stands for itself. An admitted
// request needs those of its guards besides its own copy. Of too many it keeps those that have fared worst.
func (ch *chain) detailedFetches() []traffic.Request {
	all := slices.Clone(ch.guardFetches)
	for i := range all {
		if fetch := &all[i]; fetch.Reason == "" && !ch.setup.allowsStale(fetch.Source, fetch.Name) {
			fetch.Outcome, fetch.Reason = traffic.Pass, traffic.ReasonGuard
		}
	}
	if all = appendFetches(all, ch.inputs); len(all) == 0 {
		return nil
	}
	if own := ch.counted; ch.handler == nil {
		own.Name, own.Details = strings.Clone(own.Name), new(*own.Details)
		all = appendFetches(all, []*input{{counted: own}})
	}
	if len(all) <= maxDetailed {
		return all
	}
	slices.SortStableFunc(all, func(a, b traffic.Request) int { return cmp.Compare(b.Outcome, a.Outcome) })
	return slices.Clone(all[:maxDetailed])
}

// appendFetches appends the fetches that have reached a cache, also those of further handlers.
func appendFetches(all []traffic.Request, inputs []*input) []traffic.Request {
	for _, in := range inputs {
		fetch := in.counted
		switch below := fetch.Detail().Fetches; {
		case below != nil && fetch.Reason != traffic.ReasonHandler:
			all = append(all, below...)
		case fetch.Writes:
			fetch.Reason = traffic.ReasonMethod
			all = append(all, fetch)
		case fetch.IsRead():
			all = append(all, fetch)
		}
	}
	return all
}

// outcome returns what the client gets of its handler: the outcome of the worst input, unless the status of the
// result says otherwise.
func (ch *chain) outcome(status int) traffic.Outcome {
	r, o := &ch.counted, ch.standing.outcome
	r.Writes = r.Writes && slices.ContainsFunc(ch.inputs, func(in *input) bool { return in.counted.Writes })
	lacksInput := o >= traffic.Refused
	switch {
	case traffic.OfRelayed(status, false) == traffic.Error:
		o = traffic.Error
		ch.blameHandler()
	case status >= http.StatusBadRequest && o == traffic.None:
		o = traffic.Refused
	case status >= http.StatusBadRequest && (lacksInput || o == traffic.Denied):
	case r.Writes:
		o = traffic.Write
	case !slices.ContainsFunc(ch.inputs, (*input).needsOrigin):
		o = traffic.Local
	case lacksInput:
		o = traffic.Stale
	case o == traffic.Pass, o == traffic.Write:
		at := slices.IndexFunc(ch.inputs, func(in *input) bool { return in.outcome == o })
		o, r.Reason = traffic.Pass, ch.inputs[at].counted.Reason
	}
	return o
}

func (in *input) needsOrigin() bool { return in.counted.Writes || in.counted.IsRead() }

// blameHandler notes that the request fails even while its origins answer.
func (ch *chain) blameHandler() {
	if !slices.ContainsFunc(ch.inputs, func(in *input) bool { return in.outcome == traffic.Error }) {
		ch.counted.Reason = traffic.ReasonHandler
	}
}

// inputsOf returns the answers to the fetches in a trace.
func inputsOf(trace []read) (inputs []*input) {
	for _, one := range trace {
		if one.input != nil {
			inputs = append(inputs, one.input)
		}
	}
	return inputs
}
