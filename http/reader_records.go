package http

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A filter may deny a name by what its record has. So a name passes only once the filters have seen that
// record, or the registry has said that there is none.

// A subject is what the filters judge in place of a name.
type subject struct {
	rec  *registry.Record // a stand-in if there is none, or if it cannot be had
	lack error            // why it cannot be had, or was not worth loading

	fetched bool // its registry has just answered
}

// recordPatience is how long a watch waits for the records of names that it would tell of.
const recordPatience = time.Second

// needsRecord reports whether a filter may deny a name by more than the name. Tools count by their server.
func (r reader) needsRecord(key registry.Key, kind registry.Kind) bool {
	return key.Name != "" && !hasOnlyAName(kind) && kind != registry.KindTools && registry.Deniers(r.filters(), key) != nil && registry.CheckName(key.Name) == nil
}

// hasOnlyAName reports whether the records of a kind have nothing else to judge them by.
func hasOnlyAName(kind registry.Kind) bool { return kind == registry.KindValue || kind.Closed() }

// subjectOf returns the record that the node holds, of any age. Only without one it asks the registry.
func (r reader) subjectOf(ctx context.Context, key registry.Key, kind registry.Kind) subject {
	if rec, _ := r.held(ctx, key, kind); rec != nil {
		return subject{rec: rec}
	}
	return r.currentSubject(ctx, key, kind)
}

// currentSubject returns the record that a lookup gets or, if that fails, the last one.
func (r reader) currentSubject(ctx context.Context, key registry.Key, kind registry.Kind) (s subject) {
	var err error
	if r.needsRecord(key, kind) {
		var a registry.Answer
		if a, err = r.answerer.Engine.Lookup(ctx, &registry.Query{Registry: key.Registry, Name: key.Name, Kind: kind, MaxAge: -1, Aside: true}); err == nil {
			return subject{rec: a.Record, fetched: !a.Hit && !a.Stale}
		}
	}
	if s.rec, _ = r.held(ctx, key, kind); s.rec == nil {
		if s.rec = registry.StandIn(key, kind); !errors.Is(err, registry.ErrNotFound) && !errors.Is(err, registry.ErrNoRegistry) {
			s.lack = err
		}
	}
	return s
}

// subjectsOf returns the subjects for some rows of a list. It loads the records that are not fresh side by side,
// but none for a name that the filters keep from the caller even so.
func (r reader) subjectsOf(ctx context.Context, rows []registry.NameRow, by caller) []subject {
	subjects := make([]subject, len(rows))
	var loading sync.WaitGroup
	var out registry.Result
	for i, row := range rows {
		key := registry.Key{Registry: row.Registry, Name: row.Name}
		rec, fresh := r.held(ctx, key, row.Kind)
		if subjects[i].rec = rec; rec == nil {
			subjects[i].rec = registry.StandIn(key, row.Kind)
		}
		if fresh || !r.needsRecord(key, row.Kind) {
			continue
		}
		if subjects[i].lack = r.admitRecord(subjects[i].rec, by, &out); subjects[i].lack == nil {
			loading.Go(func() { subjects[i] = r.currentSubject(ctx, key, row.Kind) })
		}
	}
	loading.Wait()
	return subjects
}

// held returns the record in memory or on the disk, of any age. It returns nil if there is none, or no filter would see it.
func (r reader) held(ctx context.Context, key registry.Key, kind registry.Kind) (_ *registry.Record, fresh bool) {
	if key.Name == "" || registry.Deniers(r.filters(), key) == nil {
		return nil, false
	}
	q := registry.Query{Registry: key.Registry, Name: key.Name, Kind: kind, MaxAge: -1, OnlyCached: true, Aside: true}
	if a, err := r.answerer.Engine.Lookup(context.WithoutCancel(ctx), &q); err == nil {
		return a.Record, !a.Stale
	}
	return r.control.Peek(key), false
}
