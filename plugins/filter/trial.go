package filter

import (
	"errors"
	"log/slog"
	"math"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Trial runs a module without a node, one call after the other, and reports
// what each call did. Trials are for tests of plugins, and not safe for
// concurrent use.
type Trial struct {
	gen      *generation
	instance *instance // nil: there is none, or the last call broke it
	now      int64     // the time of the last case; 0: that of the machine
}

// An Outcome is the result of a call.
type Outcome struct {
	Kept      []int          // the indexes in the record of the instances that are left, in order
	Denied    *registry.Deny // nil: no denial
	Final     bool           // no further filter is asked
	Cacheable bool           // the verdict may be kept
	Fuel      int32          // how much the call used
	Memory    uint32         // bytes of the instance afterwards

	Reweighted *registry.Record // the record with the weights and priorities that the filter has set; nil: it has changed none

	left int // how many instances count for min_keep
}

// NewTrial compiles a module for one of wazero's engines. The filter may do
// everything that its manifest asks for. The caller closes the trial.
func NewTrial(m *guest.Module, config map[string]any, interpreted bool, logger *slog.Logger) (*Trial, error) {
	o := Defaults()
	o.Name, o.Config, o.Pool, o.interpreted = m.Manifest.Name, config, 1, interpreted
	g, err := newGeneration(&o, m, logger, &guest.Stats{})
	if err != nil {
		return nil, err
	}
	return &Trial{gen: g}, nil
}

// Call asks the guest about a sealed record. If it fails with a [*Failure], the
// next call gets a fresh instance.
func (t *Trial) Call(rec *registry.Record, attrs registry.Attrs) (Outcome, error) {
	out, sel := Outcome{}, registry.Selection{All: true}
	if t.instance == nil {
		var err error
		if t.instance, err = t.gen.acquire(); err != nil {
			return out, err
		}
	}
	i, e := t.instance, t.gen.frameOf(rec)
	if refused := t.gen.refuses(e); refused != nil {
		return out, guest.Fail("frame", refused)
	}
	now := int64(0)
	if c, ok := attrs.(*Case); ok {
		now = c.now
	}
	if now != t.now {
		t.gen.clock.stand(now)
		t.gen.Stand(now)
		t.now = now
	}
	verdict, n, err := t.gen.timed(i, e, rec, &sel, attrs)
	if fresh := t.gen.afresh(i, err); fresh != nil {
		i, t.instance = fresh, fresh
		verdict, n, err = t.gen.timed(i, e, rec, &sel, attrs)
	}
	out.Fuel, out.Memory = int32(min(i.Spent(), math.MaxInt32)), i.Guest.Memory().Size()
	var d decision
	if err == nil {
		if err = i.decide(&d, verdict, n, i.picks); err != nil {
			err = verdictFailure(err)
		}
	}
	if err != nil {
		defer t.gen.drop(i)
		t.instance = nil
		return out, t.gen.lastWords(err, &question{entry: e, attrs: attrs, rec: rec, sel: &sel})
	}
	out.Denied, out.Final, out.Cacheable = d.deny, d.final, byte(verdict>>8)&verdictCacheable != 0
	if d.deny == nil {
		out.left = d.left(rec, &sel)
		_ = d.apply(rec, &sel, 0) // only denials and the end of the chain are errors, and neither matters here
		out.Reweighted = sel.Reweighted
		sel.Expand(rec)
		for _, p := range sel.Picks {
			out.Kept = append(out.Kept, int(p))
		}
	}
	return out, nil
}

// Rewrite asks the guest to rewrite the document of a sealed record, as often as
// it is called with new attributes.
func (t *Trial) Rewrite(rec *registry.Record, attrs registry.Attrs) ([]byte, error) {
	if t.gen.rewrites == nil {
		return nil, errors.New("its manifest does not say may: rewrite")
	}
	if t.instance != nil { // the trial has only one
		t.gen.release(t.instance)
		t.instance = nil
	}
	return t.gen.rewrite(attrs, rec, registry.OwnDocument, rec.Document)
}

// Close ends the guest.
func (t *Trial) Close() {
	if t.instance != nil {
		t.gen.drop(t.instance)
	}
	t.gen.close()
}
