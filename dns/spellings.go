package dns

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// spellings knows the services that a question does not name as their registry
// does. DNS ignores case, and resolvers mix it at random against forgeries. So a
// question is taken in lower case, and these are the names with capitals.
type spellings struct {
	reading sync.Mutex // held while the list of services is read, so that one query reads it for all
	list    atomic.Pointer[spelled]
}

// spelled is what one reading found.
type spelled struct {
	names map[string]string // by the name in lower case, if no service has exactly that; "": there are only names like shop/web for web
	index uint64            // of the list
	until time.Time
}

// spellingsKept is how long a list counts as known. One that took long to read
// counts for longer.
const spellingsKept = 5 * time.Second

// known reports whether the list need not be read anew.
func (s *spellings) known() bool {
	l := s.list.Load()
	return l != nil && time.Now().Before(l.until)
}

// of returns the spelling of a service with capitals, or "" if none is known.
func (s *spellings) of(name string) string {
	l := s.list.Load()
	if l == nil {
		return ""
	}
	spelling := l.names[name]
	if spelling == "" || !s.known() {
		return ""
	}
	return spelling
}

// above reports whether there are services below a name, like shop/web for web.
func (s *spellings) above(name string) bool {
	l := s.list.Load()
	if l == nil {
		return false
	}
	_, ok := l.names[name]
	return ok
}

// errUnread means that it takes the list of services to know the answer.
var errUnread = errors.New("the list of services must be read")

// find looks up a service and its instances with a tag, however the registry
// spells them. The result is in w.result.
func (w *worker) find(name string, tag []byte, patient bool) error {
	spelled := w.s.spellings.of(name)
	if spelled == "" {
		err := w.findExactly(name, tag, patient)
		if !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if !w.s.spellings.known() {
			if !patient {
				return errUnread
			}
			w.s.spellings.read(w.s)
		}
		if spelled = w.s.spellings.of(name); spelled == "" {
			return err
		}
	}
	return w.findExactly(spelled, tag, patient)
}

// findExactly looks up the service of exactly this name. If none of its instances
// has the tag, another spelling of the tag counts.
func (w *worker) findExactly(name string, tag []byte, patient bool) error {
	err := w.ask(name, asString(tag), patient)
	if err != nil || len(tag) == 0 || w.result.Selection.Len(w.result.Record) > 0 {
		return err
	}
	for i := range w.result.Record.Instances {
		for _, t := range w.result.Record.Instances[i].Tags {
			if t != string(tag) && len(t) == len(tag) && strings.EqualFold(t, asString(tag)) {
				return w.ask(name, t, patient)
			}
		}
	}
	return nil
}

func (w *worker) ask(name, tag string, patient bool) error {
	w.lookup = registry.Query{Name: name, Kind: registry.KindService, MaxAge: -1, OnlyCached: !patient, Timeout: w.s.o.Timeout, Select: registry.Select{Health: w.s.worst}}
	if tag != "" {
		w.tags[0] = tag
		w.lookup.Select.Tags = w.tags[:]
	}
	err := w.s.o.Answerer.Answer(context.Background(), &w.lookup, &w.client, &w.result)
	if w.s.o.Read != nil && err == nil {
		w.s.o.Read(w.client.addr, w.result.Record.Key)
	}
	return err
}

// read reads the names of all services, if they have changed.
func (s *spellings) read(from *Server) {
	s.reading.Lock()
	defer s.reading.Unlock()
	if s.known() {
		return // by another query
	}
	ctx, cancel := context.WithTimeout(from.ctx, from.o.Timeout)
	defer cancel()
	began, old := time.Now(), s.list.Load()
	l := &spelled{names: map[string]string{}}
	for page, err := range from.servicePages(ctx) {
		if err != nil {
			break // the registry has said that there is no such name, and this list cannot say more
		}
		if l.index = page.Index; old != nil && old.index == l.index && page.Complete {
			l.names = old.names
			break
		}
		for _, row := range page.Rows {
			l.add(row.Name)
		}
	}
	l.until = time.Now().Add(max(spellingsKept, 50*time.Since(began)))
	s.list.Store(l)
}

// add notes a service. The names come in byte order, in which web stands after
// WEB and Web. So web counts, and without it the first of the others.
func (l *spelled) add(name string) {
	lower := strings.ToLower(name)
	if lower == name {
		delete(l.names, lower)
	} else if l.names[lower] == "" {
		l.names[lower] = name
	}
	if _, last, ok := strings.Cut(lower, "/"); ok {
		if _, ok := l.names[last]; !ok {
			l.names[last] = ""
		}
	}
}
