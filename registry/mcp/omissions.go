package mcp

import (
	"encoding/json"
	"sync"

	"github.com/edgecache/edgecache/internal/model/omitted"
)

// omissions are the entries of the registry that cannot be read. One counts until its server
// changes, or until a scan ends without it.
type omissions struct {
	mu       sync.Mutex // protects the fields below
	known    omitted.Set
	scanning omitted.Set // those since the scan began
}

// LeftOut returns how many entries of the registry cannot be read, and the first reason.
func (s *Source) LeftOut() (entries int, first error) {
	s.omissions.mu.Lock()
	defer s.omissions.mu.Unlock()
	return s.omissions.known.Len(), s.omissions.known.First()
}

// take notes the omissions of an answer. begins says that it is the first page of a scan.
func (o *omissions) take(n note, a *answer, begins bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if begins {
		o.scanning = omitted.Set{}
	}
	if n.Kind == kindScan {
		a.addBroken(&o.scanning)
		if a.next == "" {
			o.known, o.scanning = o.scanning, omitted.Set{}
		}
		return
	}
	var broken omitted.Set
	a.addBroken(&broken)
	for _, set := range []*omitted.Set{&o.known, &o.scanning} {
		for i := range a.elements {
			set.Remove(a.elements[i].Name)
		}
		set.Update(&broken)
	}
}

func (a *answer) addBroken(to *omitted.Set) {
	for i, err := range a.broken {
		to.Add(a.brokenNames[i], err)
	}
}

// nameIn returns the name in an entry that cannot be read, or "".
func nameIn(entry json.RawMessage) string {
	var e struct{ Server struct{ Name string } }
	if json.Unmarshal(entry, &e) != nil {
		return ""
	}
	return e.Server.Name
}
