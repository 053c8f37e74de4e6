package dns

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// spellings knows the services that a question does not name as their registry
// does. DNS ignores case, and resolvers mix it at random against forgeries. So a
// question is taken in lower case, and these are the names with capitals.
type spellings struct {
	reading sync.Mutex // held while the list of services is read, so that one query reads it for all
	list    atomic.Pointer[serviceList]
}

// A serviceList is what one reading found. nil is an empty list that is not current.
type serviceList struct {
	names    []string          // in byte order
	capitals map[string]string // by the name in lower case, if no service has exactly that
	parents  map[string]bool   // has web for shop/web
	complete bool              // each registry has listed its services, if only before an outage
	index    uint64
	until    time.Time
}

// spellingsKept is how long a list counts as current. One that took long to read
// counts for longer.
const spellingsKept = 5 * time.Second

func (l *serviceList) current() bool { return l != nil && time.Now().Before(l.until) }

// spelling returns the name with capitals that a name in lower case stands for, or "".
func (l *serviceList) spelling(name string) string {
	if l == nil {
		return ""
	}
	return l.capitals[name]
}

// has reports whether a service has this name in any spelling.
func (l *serviceList) has(name string) bool {
	if l == nil {
		return false
	}
	_, found := slices.BinarySearch(l.names, name)
	return found || l.capitals[name] != ""
}

// above reports whether there are services below a name, like shop/web for web.
func (l *serviceList) above(name string) bool { return l != nil && l.parents[name] }

// readList returns a current list, for which it waits no longer than within.
func (v *view) readList(within time.Duration) *serviceList {
	v.spellings.reading.Lock()
	defer v.spellings.reading.Unlock()
	old := v.spellings.list.Load()
	if old.current() {
		return old // another query has read it
	}
	ctx, cancel := context.WithTimeout(v.s.ctx, within)
	defer cancel()
	l := &serviceList{capitals: map[string]string{}, parents: map[string]bool{}, complete: true}
	var began time.Time // after the first page, because waiting for a registry is no work
	for page, err := range v.servicePages(ctx) {
		if began.IsZero() {
			began = time.Now()
		}
		if old != nil && (err != nil || page.Complete && old.complete && old.index == page.Index) {
			*l = *old
			l.complete = err == nil
			break
		}
		l.index, l.complete = page.Index, l.complete && page.Complete
		for _, row := range page.Rows {
			l.add(row.Name)
		}
	}
	l.until = time.Now().Add(max(spellingsKept, 50*time.Since(began)))
	v.spellings.list.Store(l)
	return l
}

// add notes a service. The names come in byte order, in which web stands after
// WEB and Web. So web counts, and without it the first of the others.
func (l *serviceList) add(name string) {
	l.names = append(l.names, name)
	lower := strings.ToLower(name)
	if lower == name {
		delete(l.capitals, lower)
	} else if l.capitals[lower] == "" {
		l.capitals[lower] = name
	}
	if _, last, ok := strings.Cut(lower, "/"); ok {
		l.parents[last] = true
	}
}
