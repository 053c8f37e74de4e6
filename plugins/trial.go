package plugins

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// Compare tries the new versions of the plan's filters, and those of adapters with
// these options, beside the ones that run. Nothing of that is served or stored.
func (p *Plan) Compare(ctx context.Context, adapters []adapter.Options, held guest.Held) []guest.Comparison {
	each := make([]*guest.Comparison, len(adapters))
	var trials sync.WaitGroup
	for i, o := range adapters {
		trials.Go(func() {
			if c, ok := p.host.adapters.Compare(ctx, o, held); ok {
				each[i] = &c
			}
		})
	}
	list := p.filters.Compare(ctx, held)
	trials.Wait()
	for _, c := range each {
		if c != nil {
			list = append(list, *c)
		}
	}
	for _, c := range list {
		c.Tell(p.host.stats(c.Name))
	}
	return list
}

var errReplaced = errors.New("its module was replaced during the trial; reload again")

// Try is [Plan.Compare] for a reload. It returns an error that names each new version
// that must not take over, and the status of these plugins says the same.
func (p *Plan) Try(ctx context.Context, adapters []adapter.Options, held guest.Held) error {
	if err := p.host.download(adapters); err != nil {
		return err
	}
	return p.Judge(p.Compare(ctx, adapters, held), adapters)
}

// Judge is the rest of [Plan.Try] for a caller that has the result of [Plan.Compare].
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
