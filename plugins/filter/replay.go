package filter

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/recording"
	"github.com/edgecache/edgecache/registry"
)

// A failedCall is what the guest saw in a call that failed.
type failedCall struct {
	config   map[string]any
	secrets  []string
	request  Case
	rec      *registry.Record
	sel      registry.Selection
	document []byte // nil: the call was no rewrite
}

// replayable adds a replay to the failure of a call.
func (g *generation) replayable(f *guest.Failure, attrs registry.Attrs, rec *registry.Record, sel *registry.Selection, document []byte) *guest.Failure {
	c := g.failedCall(attrs, rec, sel, document)
	return f.With(&guest.Replay{Size: rec.Size() + len(document) + len(g.slots)*maxAttr, Fixture: c.fixture})
}

func (g *generation) failedCall(attrs registry.Attrs, rec *registry.Record, sel *registry.Selection, document []byte) *failedCall {
	c := &failedCall{config: g.config, secrets: g.secrets, request: g.caseOf(attrs), rec: rec, sel: registry.Selection{All: sel.All}, document: document}
	if !sel.All {
		c.sel.Picks = slices.Clone(sel.Picks)
	}
	return c
}

// caseOf copies the attributes that the guest sees, because those of a request end with it.
func (g *generation) caseOf(attrs registry.Attrs) Case {
	c := Case{Headers: map[string]string{}, Params: map[string]string{}, now: g.clock.now()}
	for _, s := range g.slots {
		if s.kind == slotIP {
			c.addr = attrs.ClientIP()
			continue
		}
		text, ok := s.text(attrs)
		if !ok {
			continue
		}
		switch text = strings.Clone(text[:min(len(text), maxAttr+1)]); s.kind {
		case slotHeader:
			c.Headers[s.name] = text
		case slotQuery:
			c.Params[s.name] = text
		case slotToken:
			c.Token = text
		default:
			c.Zone = text
		}
	}
	return c
}

func (c *failedCall) fixture() (any, error) {
	service, err := recording.Form(registry.AppendAnswer(nil, c.rec, &c.sel, 0, false))
	if err != nil {
		return nil, err
	}
	for _, ofAnswers := range [...]string{"age_ms", "stale", "registry", "index", "revision"} {
		delete(service, ofAnswers)
	}
	if c.document != nil {
		if service["document"], err = recording.Form(c.document); err != nil {
			return nil, errors.New("the document is no JSON object, which a fixture needs")
		}
	}
	text, err := json.Marshal(service)
	if err != nil {
		return nil, fmt.Errorf("service: %w", err)
	}
	r := c.request
	secrets := slices.Concat(c.secrets, recording.SecretsOfConfig(c.config), outbound.SecretsOfBody(string(text)), r.secrets())
	p := recording.NewPlaceholders(secrets, false)
	r.Name, r.Now, r.Succeeds = "the request that failed", time.UnixMilli(r.now).UTC().Format(time.RFC3339Nano), true
	r.Headers, r.Params = without(p, r.Headers), without(p, r.Params)
	if r.addr.IsValid() {
		r.IP = r.addr.String()
	}
	config := outbound.ReplaceTexts(c.config, func(text string) string {
		if slices.Contains(c.secrets, text) {
			return p.InValue(text)
		}
		return text
	})
	return &Fixture{Config: p.InConfig(config.(map[string]any)), Service: p.InForm(service), Cases: []Case{r}}, nil
}

// secrets returns the values of the headers and parameters that are named like secrets.
func (c *Case) secrets() (list []string) {
	for name, value := range c.Headers {
		if outbound.IsSecretName(name) {
			list = append(list, outbound.HeaderParts(name, value)...)
		}
	}
	for name, value := range c.Params {
		if outbound.IsSecretName(name) {
			list = append(list, value)
		}
	}
	return list
}

// without returns a copy of headers or parameters without secrets.
func without(p *recording.Placeholders, values map[string]string) map[string]string {
	values = maps.Clone(values)
	for name, value := range values {
		if values[name] = p.InValue(value); outbound.IsSecretName(name) {
			values[name] = p.Everywhere(value)
		}
	}
	return values
}

// Stats returns the counts, lines and failures of a filter, or nil if there is none with
// this name. It may be called at any time.
func (c *Chain) Stats(name string) *guest.Stats {
	for _, f := range *c.runs.Load() {
		if f.name == name {
			return &f.stats
		}
	}
	return nil
}
