package trial

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A form says how a question is asked.
type form string

const (
	formRequest form = "request" // as a client has asked it: with its selectors, through the filters
	formName    form = "name"    // through the filters, for a name that no sampled request need have
	formRecord  form = "record"  // for all that the registry has under a name
	formList    form = "list"    // whether the adapter's list has the name
	formWatch   form = "watch"   // for the record that the first sync of the adapter's watch gives
)

func (f form) isCensus() bool { return f == formList || f == formWatch }

// A question is something that both versions are asked. Members send it to each other as JSON.
type question struct {
	Form     form          `json:"form"`
	Registry string        `json:"registry,omitempty"` // "": all registries, in their order
	Name     string        `json:"name"`
	Kind     registry.Kind `json:"kind,omitempty"`
	Unheld   bool          `json:"unheld,omitempty"` // the node knows the name only from a list or a watch

	Selectors selectors `json:"selectors,omitzero"`
	Client    *client   `json:"client,omitempty"` // of formRequest
}

// id is equal for equal questions.
func (q *question) id() string {
	same := *q
	same.Unheld = false
	text, _ := json.Marshal(same) // its types cannot fail
	return string(text)
}

// shape names the selectors and attributes that a request had, or is "". Their values may be secret.
func (q *question) shape() string {
	if q.Form.isCensus() {
		return string(q.Form)
	}
	return strings.Join(append(q.Selectors.names(), q.Client.names()...), ", ")
}

// selectors are a [registry.Select] that outlasts its request.
type selectors struct {
	Health  registry.Health `json:"health,omitempty"`
	Tags    []string        `json:"tags,omitempty"`
	Version string          `json:"version,omitempty"`
	Zone    string          `json:"zone,omitempty"`
	Port    string          `json:"port,omitempty"`
	Expr    string          `json:"expr,omitempty"`

	LaterTags []string `json:"later_tags,omitempty"`
}

func selectorsOf(s *registry.Select) selectors {
	kept := selectors{Version: strings.Clone(s.Version), Zone: strings.Clone(s.Zone), Port: strings.Clone(s.Port)}
	if s.Health != registry.DefaultSelect.Health {
		kept.Health = s.Health
	}
	for _, tag := range s.Tags {
		kept.Tags = append(kept.Tags, strings.Clone(tag))
	}
	for _, tag := range s.LaterTags {
		kept.LaterTags = append(kept.LaterTags, strings.Clone(tag))
	}
	if s.Expr != nil {
		kept.Expr = strings.Clone(s.Expr.Text())
	}
	return kept
}

func (s *selectors) names() (names []string) {
	for name, has := range map[string]bool{"tag": len(s.Tags)+len(s.LaterTags) > 0, "version": s.Version != "", "zone": s.Zone != "", "port": s.Port != "", "filter": s.Expr != ""} {
		if has {
			names = append(names, "selector "+name)
		}
	}
	slices.Sort(names)
	return names
}

// attributes name the parts of a request that filters read.
type attributes struct {
	Headers []string `json:"headers,omitempty"` // in lower case
	Query   []string `json:"query,omitempty"`
	Zone    bool     `json:"zone,omitempty"`
	Address bool     `json:"address,omitempty"`
	Token   bool     `json:"token,omitempty"`
}

func attributesOf(n *guest.Needs) attributes {
	return attributes{
		Headers: n.Headers, Query: n.Query,
		Zone:    slices.Contains(n.Attrs, guest.AttrZone) || slices.Contains(n.Attrs, guest.AttrZoneHash),
		Address: slices.Contains(n.Attrs, guest.AttrIP),
		Token:   slices.Contains(n.Attrs, guest.AttrToken),
	}
}

func (a attributes) and(b attributes) attributes {
	union := func(x, y []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(x, y)))) }
	return attributes{union(a.Headers, b.Headers), union(a.Query, b.Query), a.Zone || b.Zone, a.Address || b.Address, a.Token || b.Token}
}

// A client has attributes of a request. It implements [registry.Attrs].
type client struct {
	Headers    map[string][]byte `json:"headers,omitempty"` // the values need not be text
	Parameters map[string][]byte `json:"parameters,omitempty"`
	Zone       string            `json:"zone,omitempty"`
	Address    netip.Addr        `json:"address,omitzero"`
	Token      string            `json:"token,omitempty"`
}

// longestValue is just above what a filter gets, so a longer value stays too long.
const longestValue = 16<<10 + 1

// clientOf copies the wanted attributes of a request.
func clientOf(from registry.Attrs, wanted attributes) *client {
	values := func(names []string, get func(string) (string, bool)) map[string][]byte {
		found := map[string][]byte{}
		for _, name := range names {
			if value, ok := get(name); ok {
				found[name] = []byte(value[:min(len(value), longestValue)])
			}
		}
		return found
	}
	c := &client{Headers: values(wanted.Headers, from.Header), Parameters: values(wanted.Query, from.Query)}
	if wanted.Zone {
		c.Zone = strings.Clone(from.ClientZone())
	}
	if wanted.Address {
		c.Address = from.ClientIP()
	}
	if wanted.Token {
		c.Token = strings.Clone(from.ClientToken())
	}
	return c
}

// names returns those of the attributes that the client has. c may be nil.
func (c *client) names() (names []string) {
	if c == nil {
		return nil
	}
	for name := range maps.Keys(c.Headers) {
		names = append(names, "header "+name)
	}
	for name := range maps.Keys(c.Parameters) {
		names = append(names, "parameter "+name)
	}
	for name, has := range map[string]bool{"zone": c.Zone != "", "address": c.Address.IsValid(), "token": c.Token != ""} {
		if has {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (c *client) Header(name string) (string, bool) {
	value, ok := c.Headers[name]
	return string(value), ok
}

func (c *client) Query(name string) (string, bool) {
	value, ok := c.Parameters[name]
	return string(value), ok
}

func (c *client) ClientIP() netip.Addr { return c.Address }
func (c *client) ClientZone() string   { return c.Zone }
func (c *client) ClientToken() string  { return c.Token }
