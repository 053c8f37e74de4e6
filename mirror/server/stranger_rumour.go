package server

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/stranger"
	"github.com/edgecache/edgecache/registry"
)

// Neither a write nor a purge says whether its page was edited, locked or deleted. So the stranger
// finds that out for each URL that has a public copy, and does not wait for a visitor.

// maxSites bounds the hosts and schemes for which one purge is checked.
const maxSites = 8

// knownSites have the headers of the stranger for the hosts and schemes that it has visited lately, the most recent last.
type knownSites struct {
	mu   sync.Mutex // protects list
	list []mirror.Fields
}

func (k *knownSites) note(strangers mirror.Fields) {
	isSame := func(site mirror.Fields) bool {
		return slices.EqualFunc(site, strangers, func(a, b mirror.Field) bool { return a.Name == b.Name && a.Value == b.Value })
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !strangers.AreForGuide() && !slices.ContainsFunc(k.list, isSame) {
		k.list = append(slices.Clone(k.list[max(len(k.list)+1-maxSites, 0):]), strangers)
	}
}

func (k *knownSites) all() []mirror.Fields {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.list
}

// rumourOf returns a view of the stranger's request, or nil if that is nil.
func (s *Server) rumourOf(in *anonymousRequest, rumour stranger.Rumour) *stranger.View {
	if in == nil || in.setup.Rule(in.target).Pass {
		return nil
	}
	p := &publicURL{s, in, in.setup.newAnonymousRequest(in.target, in.fields.OfVisitor())}
	v := p.view(&found{err: registry.ErrNotFound})
	v.Rumour, v.Blind = rumour, in.setup.leaf
	return v
}

// recheck has the stranger find out what has become of a page. in may be nil.
func (s *Server) recheck(in *anonymousRequest, rumour stranger.Rumour) {
	if v := s.rumourOf(in, rumour); v != nil {
		v.Note(v)
	}
}

// recheckPurged follows a purge, if that is of one URL. An application may send it with any host, and without TLS.
func (s *Server) recheckPurged(o *setup, purged registry.Selector, host string) {
	path, isURL := strings.CutSuffix(purged.Prefix, "#")
	if !o.hasStranger || !isURL {
		return
	}
	sites, seen := s.sites.all(), map[string]bool{}
	for _, scheme := range [...]string{"http", "https"} { // after a restart, no site is known
		own, _ := o.AppendStranger(nil, mirror.Fields{{Name: "Host", Value: strings.ToLower(host)}, {Name: headerProto, Value: scheme}})
		sites = append(slices.Clip(sites), own)
	}
	for _, site := range sites {
		if in := (&anonymousRequest{setup: o, fields: site}).at("/" + path); in != nil && !seen[in.name] {
			seen[in.name] = true
			s.recheck(in, stranger.Strong)
		}
	}
}

// stillHasPage reports whether the stranger gets the public page of the present request once more. The client waits for that.
func (c *conn) stillHasPage() bool {
	s, confirmed := c.server, make(chan bool, 1)
	v := s.rumourOf(c.stranger(), stranger.Strong)
	if v == nil || !s.start(func() { confirmed <- s.stranger.Confirms(v) }) {
		return false
	}
	select {
	case has := <-confirmed:
		return has
	case <-time.After(mirror.LeastFallbackTimeout):
		return false
	}
}
