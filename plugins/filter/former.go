package filter

import (
	"context"
	"encoding/json"
	"net/netip"
	"slices"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A start never runs a filter's former settings. So the former version answers some questions
// beforehand or on another member, and the new one answers the same questions afterwards.

// Questions returns what a filter is asked so that another version can be compared with it. Those are
// sampled requests if there are any and withRequests is set, and otherwise names that the node holds.
func (c *Chain) Questions(name string, held guest.Held, withRequests bool) (list []loss.Answer) {
	f, g := c.generationOf(name)
	if g == nil {
		return nil
	}
	if withRequests && len(g.slots) > 0 {
		for _, s := range g.samplesFor(context.Background(), g) {
			if !s.mirror {
				list = append(list, loss.Answer{Key: s.key, Request: s.encode()})
			}
		}
	}
	if len(list) > 0 {
		return list
	}
	for _, rec := range held.Sample(guest.TrialNames, f.options.covers) {
		list = append(list, loss.Answer{Key: rec.Key})
	}
	return list
}

// Replay asks a filter the questions of some answers, about the records with the same index. It calls
// visit with what the client gets, or with why it gets nothing. It leaves out the questions without a
// record, and those whose answers prove nothing.
func (c *Chain) Replay(name string, questions []loss.Answer, records []*registry.Record, visit func(i int, got *registry.Record, failure string)) {
	f, g := c.generationOf(name)
	if g == nil {
		return
	}
	p := probe{gen: g}
	defer p.close()
	var is probed
	for i, q := range questions {
		request := madeUp(g.slots)
		if q.Request != nil {
			request = decodeSample(q.Request)
		}
		unknowable := request == nil || slices.ContainsFunc(g.slots, request.lacks) || q.Unfiltered && len(g.slots) > 0
		if records[i] == nil || unknowable || !f.options.covers(q.Key) {
			continue
		}
		if !is.overran { // further calls would each use up their time too
			is = p.answer(records[i], request)
		}
		if is.hidden && q.Found && q.Request == nil { // see [comparing.ignores]
			is = p.answer(records[i], nothing{})
		}
		switch {
		case is.got != nil:
			visit(i, is.got, "")
		case is.failed || !q.Unfiltered: // see [comparing.compareUnfiltered]
			visit(i, nil, is.text)
		}
	}
}

// generationOf returns a nil generation for a handler, and for an unknown name.
func (c *Chain) generationOf(name string) (*Filter, *generation) {
	if f := c.find(name); f != nil {
		return f, f.current.Load()
	}
	return nil, nil
}

// A sentSample is a sample as members send it.
type sentSample struct {
	Values  []sentValue `json:"values"`
	IP      netip.Addr  `json:"ip"`
	Headers []string    `json:"headers"`
}

type sentValue struct {
	Kind  slotKind `json:"kind"`
	Name  string   `json:"name"`
	Value []byte   `json:"value"`
}

func (s *sample) encode() []byte {
	sent := sentSample{IP: s.ip, Headers: s.headers}
	for at, value := range s.values {
		sent.Values = append(sent.Values, sentValue{at.kind, at.name, []byte(value)})
	}
	text, _ := json.Marshal(sent) // its types cannot fail
	return text
}

// decodeSample returns nil if the text is no sample.
func decodeSample(text []byte) *sample {
	var sent sentSample
	if json.Unmarshal(text, &sent) != nil {
		return nil
	}
	s := &sample{values: map[slot]string{}, ip: sent.IP, headers: sent.Headers}
	for _, v := range sent.Values {
		s.values[slot{v.Kind, v.Name}] = string(v.Value)
	}
	return s
}
