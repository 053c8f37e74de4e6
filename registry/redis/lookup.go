package redis

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Lookup implements [registry.Source].
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	key, ok := s.keyOf(name)
	if !ok {
		return nil, registry.ErrNotFound
	}
	client, err := s.link.get(ctx)
	if err != nil {
		return nil, s.failed(ctx, err)
	}
	defer client.calls.End()
	heard := s.trial.heard(ctx, s, client, key)
	v, err := read(ctx, client, key, int64(s.options.MaxBytes))
	if large, ok := errors.AsType[errTooLarge](err); ok {
		return nil, s.unreadable("%s", large.explain(v.kind, s.options.MaxBytes))
	} else if err != nil {
		return nil, s.readFailed(ctx, client, err)
	}
	said := s.histories.identify(ctx, client, key, v.server)
	s.checkRole(client, v.server)
	if v.server.unsynced {
		return s.lastResort(ctx, name, v, said, have)
	}
	age := said.age(v.server)
	if err := v.server.detached(); err != nil && !registry.Aged(ctx, age) {
		return nil, s.failed(ctx, err)
	}
	if v.kind == kindNone {
		return nil, s.absent(v, have)
	}
	rec, err := s.record(name, v, said)
	if err != nil {
		return nil, s.unreadable("%w", err)
	}
	s.wish(&rec.Wishes, v.left, age, heard)
	if have != nil && have.Revision == rec.Revision && !rec.Wishes.Withdraws(have.Wishes) {
		return nil, &registry.NotModified{Wishes: rec.Wishes}
	}
	return rec, nil
}

// lastResort answers from a former master that has not reached its successor, for callers that
// have nothing else. Redis does not tell when it was demoted, so the answer is as old as the last
// one that it gave as a master. It never proves that a key does not exist.
func (s *Source) lastResort(ctx context.Context, name string, v *value, said history, have *registry.Record) (*registry.Record, error) {
	led, demoted, known := s.histories.demotion(v.server)
	// The engine's checks want the present state. They fail, so that nodes which reach a master take over.
	recentEnough := known && !registry.WantedSince(ctx).After(demoted)
	evidence := registry.Evidence{Asked: led, Relayed: true, Stale: true}
	if !recentEnough || !registry.Attest(ctx, evidence) {
		return nil, s.failed(ctx, v.server.detached())
	}
	if have != nil || v.kind == kindNone { // this must not open the breaker for the other keys
		return nil, s.unreadable("%w", v.server.detached())
	}
	rec, err := s.record(name, v, said)
	if err != nil {
		return nil, s.unreadable("%w", err)
	}
	s.wish(&rec.Wishes, v.left, evidence.Age(), false)
	rec.Wishes.NoStore = true
	return rec, nil
}

// Excludes implements [registry.Excluder].
func (s *Source) Excludes(name string) bool {
	_, ok := s.keyOf(name)
	return !ok
}

// NameEndingIn returns a name that the source does not exclude, for the engine's checks.
func (s *Source) NameEndingIn(word string) string {
	if len(s.prefixes) == 0 {
		return word
	}
	return registry.NameOfKey(s.prefixes[0] + word)
}

// keyOf returns the key that has a name, and whether it belongs to the registry.
func (s *Source) keyOf(name string) (key string, ok bool) {
	key, ok = registry.KeyOfName(name)
	return key, ok && s.covers(key) && !isOrderKey(key)
}

// covers reports whether a key begins with a prefix of the registry.
func (s *Source) covers(key string) bool {
	return len(s.prefixes) == 0 || slices.ContainsFunc(s.prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
}

// absent returns the error for a key that does not exist. The engine takes it
// for no failure of the registry, and asks again at the next lookup, because
// the key may come back at any time.
func (s *Source) absent(v *value, have *registry.Record) error {
	if have != nil {
		if wait := s.histories.lost(v.server, have.Revision.Token); wait > 0 {
			return &registry.UpstreamError{Registry: s.options.Name, NameOnly: true, Harmless: true,
				Err: errors.New("the server began without its data, and lacks this key; that counts as deleted in " + wait.Round(time.Second).String())}
		}
	}
	return registry.ErrNotFound
}

// record makes a record of a value. Its revision consists of the history of the
// data set and a hash of the content.
func (s *Source) record(name string, v *value, said history) (rec *registry.Record, err error) {
	if !readable(v.kind) {
		return nil, errors.New("the key has the type " + v.kind + ", which is not read; a string, hash, set or list expected")
	}
	doc, mediaType, err := v.document(s.options.MediaType)
	if s.options.Kind == registry.KindService {
		rec, err = v.service(name)
		if !s.options.Documents || mediaType != typeJSON {
			doc, mediaType = nil, ""
		}
	} else {
		rec = &registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes}
	}
	if err != nil {
		return nil, err
	}
	rec.Document, rec.MediaType = doc, mediaType
	rec.Revision = registry.Revision{Token: said.token(v.server, v.hash())}
	return rec, nil
}

// wish says when the value ends. Its key has the TTL left, or none if that is
// negative, and the answer is age old already. A value whose changes the node
// does not hear of is asked for at each poll.
func (s *Source) wish(w *registry.Freshness, left, age time.Duration, heard bool) {
	if !heard && (w.TTL < 0 || w.TTL > s.options.Poll) {
		w.TTL = s.options.Poll
	}
	if left >= 0 {
		w.Expires = max(age+left, time.Millisecond)
		w.StaleIfError = w.Expires + s.options.Expired
	}
}
