package filter

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Fixture is a test of a filter. It has a configuration, a service, and some
// requests with their expected results.
type Fixture struct {
	Path    string         `yaml:"-"`
	Config  map[string]any `yaml:"config,omitempty"`
	Init    string         `yaml:"init,omitempty"`     // the configuration must be refused with an error that contains this
	MinKeep *int           `yaml:"min_keep,omitempty"` // min_keep in the configuration of a node; nil: its default
	Service map[string]any `yaml:"service"`            // the record in its JSON form, with its kind
	Cases   []Case         `yaml:"cases"`

	record *registry.Record
	least  int // the min_keep that counted in the last run
}

// A Case is one request and its expected result.
type Case struct {
	Name    string            `yaml:"name"`
	Headers map[string]string `yaml:"headers,omitempty"`
	Params  map[string]string `yaml:"query,omitempty"`
	Zone    string            `yaml:"zone,omitempty"`
	IP      string            `yaml:"ip,omitempty"`
	Token   string            `yaml:"token,omitempty"` // the name of the client's token
	Now     string            `yaml:"now,omitempty"`   // RFC 3339; "": the time of the machine

	Keep  []string `yaml:"keep,omitempty"`  // the ids of the instances that are left, in order; []: none
	Deny  *Denial  `yaml:"deny,omitempty"`  // instead of keep
	Error string   `yaml:"error,omitempty"` // instead of keep: the call must fail with an error that contains this

	// With keep: the weights and priorities by id. Instances that such a map lacks must keep theirs.
	Weights    map[string]float64 `yaml:"weights,omitempty"`
	Priorities map[string]float64 `yaml:"priorities,omitempty"`

	Succeeds bool `yaml:"succeeds,omitempty"` // instead of keep: any verdict will do, and any rewrite of the record's document

	Document map[string]any `yaml:"document,omitempty"` // what the filter makes of the record's document; nil: it is not asked

	addr netip.Addr
	now  int64 // Now in Unix ms; 0: not set
}

// A Denial is the expected answer of a filter that denies a request.
type Denial struct {
	Status int    `yaml:"status"`
	Reason string `yaml:"reason"` // the reason must contain this
}

// readHeaders has the names of headers in lower case, as manifests have them.
func (c *Case) readHeaders() error {
	headers := make(map[string]string, len(c.Headers))
	for name, value := range c.Headers {
		lower := strings.ToLower(name)
		if _, there := headers[lower]; there {
			return fmt.Errorf("headers: %s is there twice", lower)
		}
		headers[lower] = value
	}
	c.Headers = headers
	return nil
}

// Header implements [registry.Attrs], as do Query, ClientIP and ClientZone.
func (c *Case) Header(name string) (string, bool) { v, ok := c.Headers[name]; return v, ok }

// Query returns a parameter.
func (c *Case) Query(name string) (string, bool) { v, ok := c.Params[name]; return v, ok }

// ClientIP returns the client's address.
func (c *Case) ClientIP() netip.Addr { return c.addr }

// ClientZone returns the client's zone.
func (c *Case) ClientZone() string { return c.Zone }

// ClientToken returns the name of the client's token, for [registry.Attrs].
func (c *Case) ClientToken() string { return c.Token }

// ReadFixture reads a fixture from a YAML file.
func ReadFixture(path string) (*Fixture, error) {
	f := &Fixture{Path: path}
	if err := strictyaml.Read(path, f); err != nil {
		return nil, err
	}
	err := f.readRecord()
	if err != nil {
		return nil, fmt.Errorf("%s: service: %w", path, err)
	}
	f.record.Key.Registry = "fixture"
	f.record.Seal(1)
	for i := range f.Cases {
		c := &f.Cases[i]
		c.Name = guest.CaseName(c.Name, i)
		if c.now, err = guest.ParseNow(c.Now); err != nil {
			return nil, fmt.Errorf("%s: case %q: %w", path, c.Name, err)
		}
		if err := c.readHeaders(); err != nil {
			return nil, fmt.Errorf("%s: case %q: %w", path, c.Name, err)
		}
		if c.IP == "" {
			continue
		}
		if c.addr, err = netip.ParseAddr(c.IP); err != nil {
			return nil, fmt.Errorf("%s: case %q: ip: %w", path, c.Name, err)
		}
	}
	return f, nil
}

func (f *Fixture) readRecord() error {
	if name, ok := f.Service["name"].(string); ok && f.Service["kind"] == string(registry.KindResponse) {
		// The path of a request to a mirror need not be a valid name.
		f.record = &registry.Record{Key: registry.Key{Name: name}, Kind: registry.KindResponse}
		return nil
	}
	service, err := json.Marshal(f.Service)
	if err != nil {
		return err
	}
	if f.record, err = registry.ParseRecord(service); err != nil {
		return err
	}
	f.record.Kind = registry.KindService
	if kind, ok := f.Service["kind"]; ok {
		f.record.Kind, err = registry.ParseKind(fmt.Sprint(kind))
	}
	return err
}

// Place returns the path of the fixture's file.
func (f *Fixture) Place() string { return f.Path }

// Len returns the number of cases.
func (f *Fixture) Len() int { return len(f.Cases) }

// Note returns a hint if a node would answer otherwise than the fixture
// has expected in its last run, or "".
func (f *Fixture) Note() string {
	if f.MinKeep != nil || f.least == 0 || len(f.record.Instances) == 0 {
		return ""
	}
	i := slices.IndexFunc(f.Cases, func(c Case) bool { return len(c.Keep) == 0 && c.Deny == nil && c.Error == "" && !c.Succeeds })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf("%s: where it keeps none, a node answers with all instances, unless min_keep of the filter is 0; with min_keep: 0 or 1 the fixture says which", f.Cases[i].Name)
}

// Unseen tells what the requests of the fixture have that the filter does not see, because
// the manifest's needs do not list it. With all it also tells what instances have: a
// service that was copied from a registry has much that no filter needs.
func (f *Fixture) Unseen(n *guest.Needs, all bool) []string {
	missing := map[string][]string{}
	note := func(needs string, listed []string, name string, there bool) {
		if there && !slices.Contains(listed, name) && !slices.Contains(missing[needs], name) {
			missing[needs] = append(missing[needs], name)
		}
	}
	for i := range f.Cases {
		c := &f.Cases[i]
		for name := range c.Headers {
			note("headers", n.Headers, name, true)
		}
		for name := range c.Params {
			note("query", n.Query, name, true)
		}
		note("attrs", n.Attrs, guest.AttrZone, c.Zone != "" && !slices.Contains(n.Attrs, guest.AttrZoneHash))
		note("attrs", n.Attrs, guest.AttrIP, c.IP != "")
		note("attrs", n.Attrs, guest.AttrToken, c.Token != "")
	}
	for i := range f.record.Instances {
		if !all {
			break
		}
		in := &f.record.Instances[i]
		for name := range in.Metadata.All() {
			note("meta", n.Meta, name, !slices.Contains(n.Instance, guest.FieldMetadata))
		}
		note("instance", n.Instance, guest.FieldNode, in.Node != "")
		note("instance", n.Instance, guest.FieldRegion, in.Region != "")
		note("instance", n.Instance, guest.FieldRegistered, in.Registered != 0)
		note("instance", n.Instance, guest.FieldTags, len(in.Tags) > 0)
		note("instance", n.Instance, guest.FieldPriority, in.Priority != 0)
	}
	var list []string
	for _, needs := range [...]string{"headers", "query", "attrs", "meta", "instance"} {
		if names := missing[needs]; len(names) > 0 {
			slices.Sort(names)
			list = append(list, fmt.Sprintf("the filter cannot see %s: not listed in needs.%s of the manifest", strings.Join(names, ", "), needs))
		}
	}
	return list
}

// Record returns the service, sealed.
func (f *Fixture) Record() *registry.Record { return f.record }

// Run runs all cases. It returns an error for each distinct failure.
func (f *Fixture) Run(m *guest.Module, logger *slog.Logger) []error {
	return guest.Wrongs(f.Results(m, logger))
}

// Results starts the filter and runs all cases. Each runs twice with the same instance,
// which reveals a filter that one call leaves in a wrong state.
func (f *Fixture) Results(m *guest.Module, logger *slog.Logger) []guest.Result {
	o := Options{Config: f.Config, May: m.Manifest.May, keepUnset: true}
	if f.least = o.least(&m.Manifest); f.MinKeep != nil {
		f.least = *f.MinKeep
	}
	t, err := NewTrial(m, f.Config, false, logger)
	results := []guest.Result{guest.StartResult(err, f.Init)}
	if err != nil {
		return results
	}
	defer t.Close()
	for i := range f.Cases {
		r := f.result(t, &f.Cases[i])
		if r.Wrong == nil {
			r = f.result(t, &f.Cases[i])
		}
		results = append(results, r)
	}
	results[0].Notices = t.gen.Stats.Notices()
	return results
}

func (f *Fixture) result(t *Trial, c *Case) guest.Result {
	out, err := t.Call(f.record, c)
	answer := map[string]any{}
	r := guest.Result{Case: c.Name, Answer: answer, Failed: err != nil && c.Error == "", Wrong: f.judge(c, out, err)}
	switch {
	case err != nil:
		answer["error"] = err.Error()
		return r
	case out.Denied != nil:
		answer["deny"] = Denial{out.Denied.Status, out.Denied.Reason}
	default:
		kept := f.kept(c, out)
		answer["keep"] = idsOf(kept)
		for _, n := range c.numbers() {
			if changed := n.changed(kept); len(changed) > 0 {
				answer[n.key] = changed
			}
		}
	}
	rewrites := t.gen.rewrites != nil && f.record.Document != nil
	if !rewrites && c.Document == nil {
		return r
	}
	doc, err := t.Rewrite(f.record, c)
	var form any
	if err != nil {
		answer["error"] = err.Error()
	} else if json.Unmarshal(doc, &form) == nil {
		answer["document"] = form
	}
	switch {
	case r.Wrong != nil:
	case err != nil && (c.Succeeds || c.Document != nil):
		r.Failed, r.Wrong = true, err
	case c.Document != nil:
		r.Wrong = c.judgeDocument(doc)
	}
	return r
}

// judge returns an error if an outcome was not expected.
func (f *Fixture) judge(c *Case, out Outcome, err error) error {
	if c.Error != "" {
		if wrong := guest.WantError(err, c.Error); wrong != nil {
			return fmt.Errorf("it ended with %w", wrong)
		}
		return nil
	}
	if err != nil || c.Succeeds {
		return err
	}
	if (out.Denied != nil) != (c.Deny != nil) {
		return fmt.Errorf("denied: %t, want %t", out.Denied != nil, c.Deny != nil)
	}
	if d := out.Denied; d != nil {
		if d.Status != c.Deny.Status || !strings.Contains(d.Reason, c.Deny.Reason) {
			return fmt.Errorf("denied with %d %q, want %d and %q", d.Status, d.Reason, c.Deny.Status, c.Deny.Reason)
		}
		return nil
	}
	kept := f.kept(c, out)
	if ids := idsOf(kept); !slices.Equal(ids, c.Keep) {
		return fmt.Errorf("it keeps %q, want %q", ids, c.Keep)
	}
	for _, n := range c.numbers() {
		if err := n.judge(kept); err != nil {
			return err
		}
	}
	return nil
}

// A keptInstance is an instance as the fixture has it, and as the filter has left it.
type keptInstance struct{ was, is *registry.Instance }

// kept returns the instances that a node would answer with.
func (f *Fixture) kept(c *Case, out Outcome) (kept []keptInstance) {
	all, ofVerdict := f.record.Instances, f.MinKeep == nil && len(c.Keep) == 0 // see Note
	if !ofVerdict && out.left < min(f.least, len(all)) {
		for i := range all {
			kept = append(kept, keptInstance{&all[i], &all[i]})
		}
		return kept
	}
	for _, at := range out.Kept {
		kept = append(kept, keptInstance{&all[at], &cmp.Or(out.Reweighted, f.record).Instances[at]})
	}
	return kept
}

func idsOf(kept []keptInstance) (ids []string) {
	for _, k := range kept {
		ids = append(ids, k.is.ID)
	}
	return ids
}

// judgeDocument returns an error if the filter has not made of the record's
// document what was expected.
func (c *Case) judgeDocument(doc []byte) error {
	want, err := json.Marshal(c.Document)
	if err != nil {
		return fmt.Errorf("document: %w", err)
	}
	var got any
	if err := json.Unmarshal(doc, &got); err != nil {
		return fmt.Errorf("the document is %s: %w", doc, err)
	}
	if again, err := json.Marshal(got); err != nil || string(again) != string(want) { // both have their keys sorted
		return fmt.Errorf("the document is %s, want %s", doc, want)
	}
	return nil
}
