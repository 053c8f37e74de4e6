package loss

import (
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// An Answer is what a client has got for a name, reduced to what [Compare] reads. It stands for
// a version that does not run here, so its JSON is stored and sent to other members.
type Answer struct {
	Key        registry.Key `json:"key"`
	Request    []byte       `json:"request,omitempty"`    // the attributes that a filter has read, which may be secret; nil: any request
	Unfiltered bool         `json:"unfiltered,omitempty"` // the filter in question did not exist
	Stale      bool         `json:"stale,omitempty"`      // the registry has not confirmed it lately

	Found     bool      `json:"found,omitempty"`
	Content   bool      `json:"content,omitempty"` // it has a document or versions
	Instances []outline `json:"instances,omitempty"`
}

type outline struct {
	Endpoints []registry.Endpoint `json:"endpoints"`
	Weight    uint32              `json:"weight"`
	Health    registry.Health     `json:"health"`
}

// With returns the answer to the same question that a record gives. rec is nil if the name is not found.
func (a Answer) With(rec *registry.Record) Answer {
	a.Found, a.Content, a.Instances = rec != nil, false, nil
	if rec == nil {
		return a
	}
	a.Content = len(rec.Versions)+len(rec.Document) > 0
	for i := range rec.Instances {
		in := &rec.Instances[i]
		a.Instances = append(a.Instances, outline{slices.Clone(in.Endpoints), in.Weight, in.Health})
	}
	return a
}

// Record returns a record that compares like the one of the answer, or nil.
func (a Answer) Record() *registry.Record {
	if !a.Found {
		return nil
	}
	rec := &registry.Record{Key: a.Key}
	if a.Content {
		rec.Document = []byte("{}")
	}
	for _, in := range a.Instances {
		rec.Instances = append(rec.Instances, registry.Instance{Endpoints: in.Endpoints, Weight: in.Weight, Health: in.Health})
	}
	return rec
}
