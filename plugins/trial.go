package plugins

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// FilterOptions returns those of the running filters and handlers, each with its module loaded. It does not wait for a change.
func (h *Host) FilterOptions() []filter.Options { return h.filters.Options() }

// Options returns what [Host.FilterOptions] will after Commit, and loads the modules of some adapters. It returns an
// error if a download fails. It leaves out an adapter with another mistake, which is for [Host.OpenAdapter] to report.
func (p *Plan) Options(opened []adapter.Options) (filters []filter.Options, adapters []adapter.Options, err error) {
	if err := p.host.download(opened); err != nil {
		return nil, nil, err
	}
	for _, o := range opened {
		if loaded, err := p.host.adapters.Load(o); err == nil {
			adapters = append(adapters, loaded)
		}
	}
	return p.filters.Options(), adapters, nil
}

// Probe is [adapter.Set.Probe].
func (h *Host) Probe(o adapter.Options) (*adapter.Probe, error) { return h.adapters.Probe(o) }

// CompareHandlers is [filter.Chain.CompareHandlers].
func (h *Host) CompareHandlers(ctx context.Context, former, next filter.Options) guest.Comparison {
	return h.filters.CompareHandlers(ctx, former, next)
}

// Tell adds what a trial has found to the log of the running plugin.
func (h *Host) Tell(c *guest.Comparison) { c.Tell(h.stats(c.Name)) }

var errReplaced = errors.New("its module was replaced during the trial; reload again")

// Judge takes the trials of a reload that opens these adapters. It returns an error that names each
// new version that must not take over, and the status of these plugins says the same.
func (p *Plan) Judge(found []guest.Comparison, adapters []adapter.Options) error {
	var errs []error
	for _, c := range found {
		err := c.Refusal()
		if err != nil {
			p.host.cache.KeepRefusal(&c, err)
		} else if !c.Measured() { // a node that has just started cannot prove an earlier trial wrong
			err = p.host.cache.Refusal(c.Candidate)
		}
		if c.Kind == guest.KindAdapter && slices.ContainsFunc(adapters, func(o adapter.Options) bool { return o.Name == c.Name && p.host.adapters.Replaced(o, &c) }) {
			err = errReplaced // the adapter reads its module again when it opens
		}
		switch {
		case err == nil:
			c.Log(p.host.logger)
			if c.Kind == guest.KindFilter {
				p.filters.Warn(c.Name, c.Warning())
			}
		case c.Kind == guest.KindFilter:
			p.filters.Refuse(c.Name, err)
			errs = append(errs, fmt.Errorf("%s %s: %w", c.Candidate.Module.Manifest.Kind, c.Name, err))
		default:
			p.host.adapters.Refuse(c.Name, err)
			errs = append(errs, fmt.Errorf("registry %s: %w", c.Name, err))
		}
	}
	if errs == nil {
		p.host.adapters.Warn(found)
	}
	return errors.Join(errs...)
}
