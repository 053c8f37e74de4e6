package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// againstFigures compare two builds of edgecache under the loads of hit/nginx,
// dns/unbound and disk-fill/hit. The builds take turns with each other, so that
// no peer adds its noise.
func againstFigures() []figure {
	return []figure{
		{"hit/against", "the hits of hit/nginx against those of the other program", "≥ 0.95", atLeast(0.95), hitAgainst},
		{"dns/against", "the answers of dns/unbound against those of the other program", "≥ 0.95", atLeast(0.95), dnsAgainst},
		{"disk-fill/against", "the hits of disk-fill/hit, while new names come, against those of the other program", "≥ 0.95", atLeast(0.95), diskFillAgainst},
	}
}

func hitAgainst(ctx context.Context, b *bench) (result, error) {
	return b.versusOther(ctx, func(b *bench) (func(context.Context) (sample, error), error) {
		url, err := b.documentURL(ctx)
		return b.wrk(url), err
	})
}

func dnsAgainst(ctx context.Context, b *bench) (result, error) {
	if err := b.need("dnsperf", "dnsperf"); err != nil {
		return result{}, err
	}
	return b.versusOther(ctx, func(b *bench) (func(context.Context) (sample, error), error) {
		port, err := startNodeForDNS(ctx, b)
		return b.dnsperf(port, "-q", dnsUnderWay), err
	})
}

// diskFillAgainst also notes what disk-fill/hit is for each program.
func diskFillAgainst(ctx context.Context, b *bench) (result, error) {
	var nodes []*filling
	r, err := b.versusOther(ctx, func(b *bench) (func(context.Context) (sample, error), error) {
		f, err := b.startFilling(ctx)
		nodes = append(nodes, f)
		return f.besideHitsAlone, err
	})
	if err != nil {
		return r, err
	}
	for i, f := range nodes {
		note, err := f.check()
		if err != nil {
			return r, fmt.Errorf("%s: %w", r.sides[i].name, err)
		}
		q := quantiles(f.shares[1:], 0.25, 0.5, 0.75) // the first round warms up
		b.progress("  %s: disk-fill/hit %.2f, quartiles %.2f and %.2f; %s", r.sides[i].name, q[1], q[0], q[2], note)
	}
	return r, nil
}

// versusOther lets start run a node of each program, and compares the rates of
// the loads that it returns.
func (b *bench) versusOther(ctx context.Context, start func(*bench) (func(context.Context) (sample, error), error)) (result, error) {
	other, err := once(b, "other", b.newOther)
	if err != nil {
		return result{}, err
	}
	ours, err := start(b)
	if err != nil {
		return result{}, err
	}
	theirs, err := start(other)
	if err != nil {
		return result{}, fmt.Errorf("%s: %w", other.program, err)
	}
	return b.versus(ctx, contender{"edgecache", ours}, contender{"the other program", theirs})
}

// newOther returns a bench that starts the other program, and ends with b.
func (b *bench) newOther() (*bench, error) {
	other := &bench{options: b.options, dir: filepath.Join(b.dir, "other"), cores: b.cores, shared: map[string]any{}}
	var err error
	if other.program, err = filepath.Abs(b.against); err != nil {
		return nil, err
	}
	if _, err := os.Stat(other.program); err != nil {
		return nil, fmt.Errorf("-against: %w", err)
	}
	b.stops = append(b.stops, other.close)
	return other, os.Mkdir(other.dir, 0o755)
}
