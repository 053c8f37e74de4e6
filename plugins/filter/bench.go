package filter

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Bench runs the filters of a configuration for a trial. It has instances of its own, so requests never
// miss them, and its calls reach no breaker, no counter and no log. It is not safe for concurrent use.
type Bench struct {
	filters []*benched
	named   []registry.NamedFilter
}

// A benched is a filter on a bench.
type benched struct {
	probe
	options Options
}

// NewBench starts the filters among some entries, which have their modules loaded. The caller closes the bench.
func NewBench(list []Options) (*Bench, error) {
	b := &Bench{}
	for _, o := range list {
		if o.Loaded.Manifest.Kind == guest.KindHandler {
			continue
		}
		o.Pool = 1
		g, err := newGeneration(&o, o.Loaded, slog.New(slog.DiscardHandler), &guest.Stats{})
		if err != nil {
			b.Close()
			return nil, fmt.Errorf("filter %s: %w", o.Name, err)
		}
		f := &benched{probe: probe{gen: g}, options: o}
		b.filters = append(b.filters, f)
		b.named = append(b.named, registry.NamedFilter{Name: o.Name, Filter: f, Registries: o.Registries, Services: o.Services,
			NeverDenies: !slices.Contains(g.may, guest.MayDeny), NeverFinal: g.Module.IsScript(),
			FailClosed: true, // a failure must show, whatever on_failure makes of it
		})
	}
	return b, nil
}

// Close ends the filters.
func (b *Bench) Close() {
	for _, f := range b.filters {
		f.close()
		f.gen.close()
	}
}

// Covering returns the names of the filters that apply to a name, and whether one of them reads the request.
func (b *Bench) Covering(k registry.Key) (names []string, readsRequest bool) {
	for _, f := range b.filters {
		if f.options.Covers(k) {
			names = append(names, f.options.Name)
			readsRequest = readsRequest || len(f.gen.slots) > 0
		}
	}
	return names, readsRequest
}

// A BenchFailure says that a filter has failed.
type BenchFailure struct {
	Filter  string
	Text    string // it quotes nothing of a client's request
	Overran bool   // the call has used up its time

	reason string // the whole text, which may quote the request
}

func (f *BenchFailure) Error() string { return f.Text }

// A BenchDenial says that a filter has denied a request.
type BenchDenial struct {
	Filter string
	Status int
}

func (d *BenchDenial) Error() string { return fmt.Sprintf("denied with %d", d.Status) }

// Serve returns what a client gets of a sealed record: the instances that its selectors and the filters leave,
// and the rewritten document. exposed says that min_keep has overruled a filter whose verdicts protect
// something. The error is a [*BenchFailure] or a [*BenchDenial]. client is nil for a plain request.
func (b *Bench) Serve(rec *registry.Record, s *registry.Select, client registry.Attrs) (got *registry.Record, exposed bool, err error) {
	if client == nil {
		client = nothing{}
	}
	got, exposed, err = b.serve(rec, s, client)
	failure, failed := errors.AsType[*BenchFailure](err)
	if !failed {
		return got, exposed, err
	}
	switch client.(type) {
	case nothing, MadeUp:
		failure.Text = failure.reason
		return nil, false, failure
	}
	if !failure.Overran {
		// A failure discards the instance, so the message of a second call cannot quote the client's request.
		_, _, err = b.serve(rec, s, MadeUp{})
		if again, ok := errors.AsType[*BenchFailure](err); ok && again.Text == failure.Text {
			failure.Text = again.reason + "; repeated with made-up values in the request"
		}
	}
	return nil, false, failure
}

func (b *Bench) serve(rec *registry.Record, s *registry.Select, client registry.Attrs) (got *registry.Record, exposed bool, err error) {
	var out registry.Result
	if err := registry.Judge(b.named, client, rec, s, &out); err != nil {
		if denial, ok := errors.AsType[*BenchDenial](err); ok {
			return nil, false, denial
		}
		return nil, false, err
	}
	got = &registry.Record{Versions: rec.Versions, Metadata: rec.Metadata, Document: rec.Document}
	out.Selection.Expand(out.Record)
	for _, pick := range out.Selection.Picks {
		if in := &out.Record.Instances[pick]; s.HasLaterTags(in) {
			got.Instances = append(got.Instances, *in)
		}
	}
	for _, f := range b.filters {
		if !f.options.Covers(rec.Key) {
			continue
		}
		overruled := slices.Contains(out.Filters, registry.FilterOutcome{Filter: f.options.Name, Outcome: "min_keep"})
		exposed = exposed || overruled && f.options.protects()
		got.Document, err = f.rewritten(client, rec, got.Document)
		if err != nil {
			return nil, false, err
		}
	}
	return got, exposed, nil
}

// Filter implements [registry.Filter].
func (f *benched) Filter(attrs registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
	var verdict error
	err := f.call(func(i *instance) (err error) {
		verdict, err = i.probe(rec, sel, attrs)
		return err
	})
	if err != nil {
		return f.failure(err)
	}
	if deny, ok := errors.AsType[*registry.Deny](verdict); ok {
		return errors.Join(deny, &BenchDenial{Filter: f.options.Name, Status: cmp.Or(deny.Status, 403)})
	}
	return verdict
}

// rewritten returns a document as the filter passes it on.
func (f *benched) rewritten(attrs registry.Attrs, rec *registry.Record, doc []byte) (next []byte, err error) {
	if f.gen.rewrites == nil || doc == nil || isSigned(doc) || f.gen.refusesDocument(f.gen.bareFrame(rec), doc) != nil {
		return doc, nil
	}
	err = f.call(func(i *instance) (err error) {
		next, err = i.probeRewrite(rec, doc, attrs)
		return err
	})
	if err != nil {
		return nil, f.failure(err)
	}
	return next, nil
}

func (f *benched) failure(err error) *BenchFailure {
	cause := guest.Fail("trap", err)
	errors.As(err, &cause)
	return &BenchFailure{Filter: f.options.Name, Text: cause.Outline(), Overran: cause.Kind == "deadline", reason: cause.Kind + ": " + cause.Reason()}
}

// MadeUp is a request that has a value for each attribute. It implements [registry.Attrs].
type MadeUp struct{}

const madeUpValue = "trial"

// Header implements [registry.Attrs].
func (MadeUp) Header(string) (string, bool) { return madeUpValue, true }

// Query implements [registry.Attrs].
func (MadeUp) Query(string) (string, bool) { return madeUpValue, true }

// ClientIP implements [registry.Attrs].
func (MadeUp) ClientIP() netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, 1}) }

// ClientZone implements [registry.Attrs].
func (MadeUp) ClientZone() string { return madeUpValue }

// ClientToken implements [registry.Attrs].
func (MadeUp) ClientToken() string { return madeUpValue }
