package server

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/mirror"
)

const (
	// Clients choose the names of headers, so mostNoted bounds each list, and longestNoted each name.
	mostNoted, longestNoted = 16, 64
	// A header defeats the cache once it has had a new value in this many requests in a row.
	changingAfter = 8
)

// headerNotes name the request headers that defeat the cache, and those with a visitor's address. They keep no values.
type headerNotes struct {
	seed maphash.Seed

	mu          sync.Mutex // protects the fields below
	unkeyed     []string
	credentials []string
	hashed      []hashedHeader
	addresses   []string // the most recent last
}

// A hashedHeader is one that is part of names.
type hashedHeader struct {
	name   string
	recent [64]uint64 // hashes of its last different values
	values int        // how many values were new
	streak int        // how many of its last requests had a new value
}

// noteUnkeyed notes a header by which responses vary although names lack it, and reports
// whether it is new.
func (n *headerNotes) noteUnkeyed(name string) bool { return n.note(&n.unkeyed, name) }

// noteCredential notes a header for which a request has passed, unless everybody knows it as a credential.
func (n *headerNotes) noteCredential(name string) {
	if !mirror.IsCredential(name) {
		n.note(&n.credentials, name)
	}
}

// noteAddress notes a header with an address. The oldest makes room, so that visitors cannot fill the list with their own.
func (n *headerNotes) noteAddress(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(name) <= longestNoted && !slices.Contains(n.addresses, name) {
		n.addresses = append(n.addresses[max(len(n.addresses)+1-mostNoted, 0):], strings.Clone(name))
	}
}

func (n *headerNotes) withAddresses() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.addresses)
}

func (n *headerNotes) note(list *[]string, name string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(*list) == mostNoted || len(name) > longestNoted || slices.Contains(*list, name) {
		return false
	}
	*list = append(*list, strings.Clone(name))
	return true
}

// noteValues notes whether the hashed headers of a request have had their values before. Hits
// call it too, so it skips a request rather than wait.
func (n *headerNotes) noteValues(o *mirror.Options, fields mirror.Fields) {
	if !n.mu.TryLock() {
		return
	}
	defer n.mu.Unlock()
	for _, field := range fields {
		_, f := mirror.MarkOf(field)
		if o.RoleOf(field) != mirror.RoleHashed || !mirror.IsHeader(f) || len(f.Name) > longestNoted {
			continue
		}
		h, value := n.hashedLocked(f.Name), maphash.String(n.seed, f.Value)
		if h == nil {
			continue
		}
		if slices.Contains(h.recent[:], value) {
			h.streak = 0
			continue
		}
		h.recent[h.values%len(h.recent)] = value
		h.values, h.streak = h.values+1, h.streak+1
	}
}

// hashedLocked returns the note on a header. If the list is full, a header whose values repeat
// makes room, and if there is none, the result is nil.
func (n *headerNotes) hashedLocked(name string) *hashedHeader {
	if at := slices.IndexFunc(n.hashed, func(h hashedHeader) bool { return h.name == name }); at >= 0 {
		return &n.hashed[at]
	}
	if len(n.hashed) == mostNoted {
		n.hashed = slices.DeleteFunc(n.hashed, func(h hashedHeader) bool { return h.streak == 0 })
	}
	if len(n.hashed) == mostNoted {
		return nil
	}
	n.hashed = append(n.hashed, hashedHeader{name: strings.Clone(name)})
	return &n.hashed[len(n.hashed)-1]
}

// report adds the sorted names to the statistics.
func (n *headerNotes) report(s *Stats) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s.Unkeyed, s.Credentials = slices.Sorted(slices.Values(n.unkeyed)), slices.Sorted(slices.Values(n.credentials))
	for i := range n.hashed {
		if n.hashed[i].streak >= changingAfter {
			s.Changing = append(s.Changing, n.hashed[i].name)
		}
	}
	slices.Sort(s.Changing)
}

// forgetMended forgets the headers that do no harm with the options of a reload.
func (n *headerNotes) forgetMended(o *mirror.Options) {
	n.mu.Lock()
	defer n.mu.Unlock()
	roleOf := func(name string) mirror.Role { return o.RoleOf(mirror.Field{Name: name}) }
	n.unkeyed = slices.DeleteFunc(n.unkeyed, func(name string) bool { return roleOf(name) == mirror.RoleVary || roleOf(name) == mirror.RoleHashed })
	n.hashed = slices.DeleteFunc(n.hashed, func(h hashedHeader) bool { return roleOf(h.name) != mirror.RoleHashed })
	n.credentials = slices.DeleteFunc(n.credentials, func(name string) bool {
		return o.Credentials != mirror.CredentialsPass || roleOf(name) != mirror.RoleCredential
	})
}
