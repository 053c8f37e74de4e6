package registry_test

import (
	"errors"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// dropsHost is a filter that drops the instances at one address.
func dropsHost(address string) registry.NamedFilter {
	return registry.NamedFilter{Name: address, NeverDenies: true, FailClosed: true, Filter: registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
		sel.Expand(rec)
		kept := sel.Picks[:0]
		for _, at := range sel.Picks {
			if rec.Instances[at].Main().Address != address {
				kept = append(kept, at)
			}
		}
		sel.Picks = kept
		return nil
	})}
}

// threeHosts has a document whose elements are known, or not.
func threeHosts(known bool) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Name: "web"}, Document: []byte(`["h1", "h2", "h3"]`),
		Versions: []registry.Version{{Version: "1", Document: []byte(`["h1", "h2"]`)}}}
	for i, host := range []string{"h1", "h2", "h3"} {
		in := registry.Instance{ID: host, Endpoints: []registry.Endpoint{{Address: host, Port: 80}}}
		if known {
			in.Raw = registry.Span{Off: uint32(1 + 6*i), Len: 4}
		}
		rec.Instances = append(rec.Instances, in)
	}
	return sealed(rec, 7)
}

func TestADocumentLacksWhatAFilterHides(t *testing.T) {
	type filters = []registry.NamedFilter
	hides, prefers, removes, edits, broken := dropsHost("h2"), dropsHost("h2"), dropsHost("h2"), dropsHost("h2"), dropsHost("h2")
	prefers.OnlyPrefers = true
	removes.Rewriter, edits.Rewriter = rewriter{`"h2", `, ""}, rewriter{"h1", "mirror"}
	broken.Filter = registry.FilterFunc(fails)
	for name, c := range map[string]struct {
		filters filters
		known   bool
		version int
		picks   []int32
		want    string
		err     error
	}{
		"a list":                       {filters: filters{hides}, known: true, want: `["h1","h3"]`},
		"two filters":                  {filters: filters{hides, dropsHost("h1")}, known: true, want: `["h3"]`},
		"after a preference":           {filters: filters{prefers, hides}, known: true, want: `["h1","h3"]`},
		"what the answer has picked":   {filters: filters{hides, dropsHost("h1")}, known: true, picks: []int32{0}, want: `["h1","h3"]`},
		"only a preference":            {filters: filters{prefers}, want: `["h1", "h2", "h3"]`},
		"nothing to hide":              {filters: filters{dropsHost("h9")}, want: `["h1", "h2", "h3"]`},
		"another document":             {filters: filters{hides}, err: registry.ErrNoDocument},
		"that of a version":            {filters: filters{hides}, known: true, version: 1, err: registry.ErrHiddenDocument},
		"the filter removes it itself": {filters: filters{removes}, want: `["h1", "h3"]`},
		"the filter edits other parts": {filters: filters{edits}, err: registry.ErrHiddenDocument},
		"the filter fails":             {filters: filters{broken}, known: true, err: registry.ErrFilterFailed},
	} {
		doc, _, _, err := answerer(c.filters...).RewrittenWith(attrs{}, threeHosts(c.known), registry.OwnDocument+c.version, c.picks)
		if string(doc) != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %s, %v; want %s, %v", name, doc, err, c.want, c.err)
		}
	}
}
