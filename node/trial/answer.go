package trial

import (
	"context"
	"encoding/json"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A version is one side of a comparison.
type version interface {
	// ask returns an answer to each question, as of now.
	ask(ctx context.Context, questions []question) []answer
}

// An outcome says what kind of answer a client gets.
type outcome string

const (
	unknown   outcome = ""          // the question was not asked, or the answer proves nothing
	found     outcome = "found"     // a record
	absent    outcome = "absent"    // no registry has the name
	denied    outcome = "denied"    // by a filter
	fails     outcome = "fails"     // by a plugin's own fault
	unreached outcome = "unreached" // the registry has not answered
)

// An audience says for whom the answer to a question of formName stands.
type audience string

const (
	everybody  audience = ""           // no filter reads the request
	presumably audience = "presumably" // a request with made-up values gets the same
	plainOnly  audience = "plain"      // it gets something else
	closed     audience = "closed"     // it gets nothing, and a plain request does
)

// An answer is what a version gives for a question. Members send it to each other as JSON.
type answer struct {
	Outcome  outcome       `json:"outcome,omitempty"`
	Got      served        `json:"got,omitzero"`       // if it is found
	Why      string        `json:"why,omitempty"`      // otherwise
	Registry string        `json:"registry,omitempty"` // that has the name, or has failed
	Age      time.Duration `json:"age,omitempty"`      // since the registry has confirmed it
	Stale    bool          `json:"stale,omitempty"`    // the registry has not answered, so it rests on a record that the node holds

	// These are of the record before the filters.
	Basis    uint64 `json:"basis,omitempty"`    // its hash; 0: there is none
	Selected int    `json:"selected,omitempty"` // how many of its instances the selectors keep

	Filters  []string `json:"filters,omitempty"` // that cover the name
	Filter   string   `json:"filter,omitempty"`  // that has denied it, or has failed
	Exposed  bool     `json:"exposed,omitempty"` // min_keep has overruled a filter whose verdicts protect something
	Audience audience `json:"audience,omitempty"`
}

// unconfirmed is the age of an answer that the registry has never given.
const unconfirmed = time.Duration(1<<63 - 1)

// isEmpty reports whether a client has nothing to lose.
func (a *answer) isEmpty() bool {
	return a.Outcome != found || len(a.Got.Instances) == 0 && a.Selected > 0
}

// served is what a client gets of a record. Its JSON has only what package loss reads.
type served struct{ *registry.Record }

type outline struct {
	Content   bool               `json:"content,omitempty"` // it has a document or versions
	Instances []outlinedInstance `json:"instances,omitempty"`
}

type outlinedInstance struct {
	Endpoints []registry.Endpoint `json:"endpoints"`
	Weight    uint32              `json:"weight"`
	Health    registry.Health     `json:"health"`
}

// MarshalJSON implements [json.Marshaler].
func (s served) MarshalJSON() ([]byte, error) {
	o := outline{Content: len(s.Versions)+len(s.Document) > 0}
	for i := range s.Instances {
		in := &s.Instances[i]
		o.Instances = append(o.Instances, outlinedInstance{in.Endpoints, in.Weight, in.Health})
	}
	return json.Marshal(o)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (s *served) UnmarshalJSON(text []byte) error {
	var o outline
	if err := json.Unmarshal(text, &o); err != nil {
		return err
	}
	s.Record = &registry.Record{}
	if o.Content {
		s.Document = []byte("{}")
	}
	for _, in := range o.Instances {
		s.Instances = append(s.Instances, registry.Instance{Endpoints: in.Endpoints, Weight: in.Weight, Health: in.Health})
	}
	return nil
}
