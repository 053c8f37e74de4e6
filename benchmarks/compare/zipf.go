package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

//go:embed zipf.lua
var zipfScript string

const (
	zipfExponent = "0.99" // as in YCSB
	zipfMemory   = "cache: {memory: 32MiB}"
	zipfTimes    = 10     // as many names as memory holds
	zipfProbe    = 20_000 // names, which are more than memory holds
)

// A zipfSide is a server that has all names of a Zipf load.
type zipfSide struct {
	name       string
	base, path string // the path has a verb for the rank of a name
	rounds     int
}

// zipfNginx compares lookups of more names than the node's memory holds. nginx has
// no such limit: the kernel keeps all its files in memory.
func zipfNginx(ctx context.Context, b *bench) (result, error) {
	o, err := b.newQuickOrigin(`"1"`)
	if err != nil {
		return result{}, err
	}
	address, err := b.startNginx(ctx, nginxSetup{label: "nginx-zipf", origin: o.address, listen: tunedListen})
	if err != nil {
		return result{}, err
	}
	n, err := b.startNode(ctx, "zipf", fmt.Sprintf(quickRegistry, o.address), zipfMemory)
	if err != nil {
		return result{}, err
	}
	ours := &zipfSide{name: "edgecache", base: n.data, path: "/v1/services/" + crawlFormat + "?view=document"}
	theirs := &zipfSide{name: "nginx", base: "http://" + address, path: originPath + crawlFormat}
	names, err := zipfNames(ctx, n, ours)
	if err == nil {
		err = errors.Join(ours.serves(ctx, zipfProbe, names, 1), theirs.serves(ctx, 0, names, 1))
	}
	if err != nil {
		return result{}, err
	}
	script, err := b.write("zipf.lua", zipfScript)
	if err != nil {
		return result{}, err
	}
	before, err := countMisses(n, o)
	if err != nil {
		return result{}, err
	}
	r, err := b.versus(ctx, ours.contender(b, script, names), theirs.contender(b, script, names))
	if err != nil {
		return r, err
	}
	after, err := countMisses(n, o)
	if err != nil {
		return r, err
	}
	r.note, err = after.since(before, names)
	b.progress("  %s", r.note)
	return r, errors.Join(err, ours.serves(ctx, 0, names, 50), theirs.serves(ctx, 0, names, 50))
}

// zipfNames fills the node's memory, and returns how many names the load has.
func zipfNames(ctx context.Context, n *node, s *zipfSide) (int, error) {
	if err := s.serves(ctx, 0, zipfProbe, 1); err != nil {
		return 0, err
	}
	held, err := n.metric("edgecache_cache_entries")
	if err == nil && held >= zipfProbe {
		err = fmt.Errorf("memory holds all %d names, so its limit is not known", zipfProbe)
	}
	return zipfTimes * int(held), err
}

// serves looks up every step-th name of from..to, and checks that each answer is
// the document of that name.
func (s *zipfSide) serves(ctx context.Context, from, to, step int) error {
	client := newHostClient(s.base, connections)
	defer client.CloseIdleConnections()
	return together(connections, func(caller int) error {
		for i := from + caller*step; i < to && ctx.Err() == nil; i += connections * step {
			url := s.base + fmt.Sprintf(s.path, i)
			status, body, err := client.Get(nil, url)
			if err != nil {
				return err
			}
			if want := strings.Replace(document, `"web"`, strconv.Quote(crawlName(i)), 1); string(body) != want {
				return fmt.Errorf("%s: status %d, and other bytes than the origin's: %.200q", url, status, body)
			}
		}
		return ctx.Err()
	})
}

// contender returns the side's load. Each round has other lookups, which are the
// same for both sides.
func (s *zipfSide) contender(b *bench, script string, names int) contender {
	return contender{s.name, func(ctx context.Context) (sample, error) {
		s.rounds++
		return b.wrkWith("-s", script, s.base, s.path, strconv.Itoa(names), zipfExponent, strconv.Itoa(s.rounds))(ctx)
	}}
}

// misses are the counters that tell how often lookups went beyond a node's memory.
type misses struct{ held, lookups, fromDisk, fetches float64 }

func countMisses(n *node, o *quickOrigin) (m misses, err error) {
	read := func(name string) float64 {
		value, failed := n.metric("edgecache_cache_" + name)
		err = errors.Join(err, failed)
		return value
	}
	for _, outcome := range []string{"hit", "stale", "miss"} {
		m.lookups += read(`lookups_total{outcome="` + outcome + `"}`)
	}
	m.held, m.fromDisk, m.fetches = read("entries"), read(`disk_reads_total{result="found"}`), float64(o.calls.Load())
	return m, err
}

// since says what happened between two counts. It fails if the load hardly missed
// memory: the most popular tenth of the names gets about four fifths of the lookups.
func (m misses) since(before misses, names int) (string, error) {
	lookups := m.lookups - before.lookups
	fromDisk := (m.fromDisk - before.fromDisk) / lookups
	note := fmt.Sprintf("memory holds %.0f of %d names; %.0f %% of the node's lookups read its disk; the origin got %.0f calls for 100 of them",
		m.held, names, 100*fromDisk, 100*(m.fetches-before.fetches)/lookups)
	if lookups == 0 || fromDisk < 0.15 || m.held > 1.2*float64(names)/zipfTimes {
		return note, errors.New("the load missed memory too seldom: " + note)
	}
	return note, nil
}
