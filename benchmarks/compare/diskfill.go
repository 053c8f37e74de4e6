package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"
)

// newEntries is how many entries are written to disk in a second.
const newEntries = 10_000

// diskFillDisk compares hits on two nodes that get the same new entries. One of
// them has no disk, so the ratio shows what the disk alone costs.
func diskFillDisk(ctx context.Context, b *bench) (result, error) {
	with, err := b.startBuilt(ctx, "disk-with", built{Dir: filepath.Join(b.dir, "disk-with")})
	if err != nil {
		return result{}, err
	}
	without, err := b.startBuilt(ctx, "disk-without", built{})
	if err != nil {
		return result{}, err
	}
	ours := &fed{n: with, hits: b.wrk(with.service(name))}
	theirs := &fed{n: without, hits: b.wrk(without.service(name))}
	r, err := b.versus(ctx, contender{"new entries to disk", ours.load}, contender{"new entries, no disk", theirs.load})
	if err != nil {
		return r, err
	}
	return ours.note(r)
}

// fed is a node that gets new entries while it answers hits.
type fed struct {
	n     *node
	hits  func(context.Context) (sample, error)
	rates []float64 // entries that came in a second, by round
	disk  []float64 // entries that reached the disk in a second
}

func (f *fed) load(ctx context.Context) (sample, error) {
	before, err := f.n.feed(newEntries)
	if err != nil {
		return sample{}, err
	}
	began := time.Now()
	s, err := f.hits(ctx)
	took := time.Since(began).Seconds()
	after, feedErr := f.n.feed(0)
	f.rates = append(f.rates, float64(after.came-before.came)/took)
	f.disk = append(f.disk, float64(after.stored-before.stored)/took)
	return s, errors.Join(err, feedErr)
}

// note adds to a result how many entries came, and fails if the disk did not
// get them.
func (f *fed) note(r result) (result, error) {
	came, disk := median(f.rates), median(f.disk)
	r.note = fmt.Sprintf("%.0f entries a second came by Cache.Upsert, %.0f were on disk at the end of a round", came, disk)
	if came < 0.9*newEntries || disk < 0.8*newEntries {
		return r, errors.New(r.note)
	}
	return r, nil
}
