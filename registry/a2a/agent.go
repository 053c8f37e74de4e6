package a2a

import (
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/agentcard"
)

// An agent is what is known about an agent without its card.
type agent struct {
	name       string
	places     []place   // where its card may be, in the order in which they are asked
	below      string    // the URL of an agent that is not at the root of its origin, without a slash at its end; or ""
	identifier string    // the publisher's, in a catalogue; or ""
	card       []byte    // from a catalogue that has the card itself; or nil
	updated    time.Time // when its catalogue last changed the entry; zero: unknown
	from       sighting  // of an agent in a catalogue; or zero

	credentials outbound.Credentials
	searched    *atomic.Pointer[time.Time] // when a search last found its card; nil with a single place
}

// A sighting tells which catalogue names an agent.
type sighting struct {
	url      string            // of the catalogue
	evidence registry.Evidence // that the catalogue names the agent
	stale    bool              // the catalogue, or one that leads to it, cannot be read or comes stale from a cache
}

// Cards are at the first of these paths. Agents of version 0.2 have them at the
// second.
var cardPaths = [...]string{"/.well-known/agent-card.json", "/.well-known/agent.json"}

// agentAt returns an agent that the operator names by a URL.
func agentAt(name string, u *url.URL) *agent {
	a := &agent{name: name}
	if strings.HasSuffix(u.Path, ".json") {
		a.places = []place{{u, true}}
		return a
	}
	a.searched = new(atomic.Pointer[time.Time])
	root := url.URL{Scheme: u.Scheme, User: u.User, Host: u.Host}
	for _, path := range cardPaths {
		a.places = append(a.places, place{root.JoinPath(path), true})
	}
	if prefix := strings.TrimRight(u.EscapedPath(), "/"); prefix != "" {
		for _, path := range cardPaths {
			a.places = append(a.places, place{root.JoinPath(prefix, path), true})
		}
		a.places = append(a.places, place{u, true})
		root.User = nil
		a.below = root.String() + prefix
	}
	return a
}

// unconfirmed returns the agent of a catalogue that could not be asked in time.
func (a agent) unconfirmed() *agent {
	a.from.stale = true
	return &a
}

// groups returns the places at the root, those below the agent's URL, and that URL
// itself. Within a group, a place counts only if those before it have no card.
func (a *agent) groups() [][]place { return slices.Collect(slices.Chunk(a.places, len(cardPaths))) }

// itself returns the place that is the agent's own URL, which may be that of its card.
// It is zero unless that URL is only one of several places.
func (a *agent) itself() place {
	if a.below == "" {
		return place{}
	}
	return a.places[len(a.places)-1]
}

// is reports whether a card at a place belongs to the agent. One host may have
// several agents, and then the card at its root is the card of only one of them.
func (a *agent) is(card *registry.Record, at place) bool {
	if at == a.itself() { // an agent may answer there with any JSON that has a name
		return len(card.Instances) > 0
	}
	if a.below == "" || isBelow(at.shown(), a.below) {
		return true
	}
	for i := range card.Instances {
		if isBelow(card.Instances[i].Main().URL, a.below) {
			return true
		}
	}
	return false
}

// hasPathOf reports whether a card names an interface below the agent's path, on
// whatever host.
func (a *agent) hasPathOf(card *registry.Record) bool {
	prefix := strings.TrimRight(a.itself().url.Path, "/")
	for i := range card.Instances {
		if u, err := url.Parse(card.Instances[i].Main().URL); err == nil && isBelow(u.Path, prefix) {
			return true
		}
	}
	return false
}

func isBelow(at, prefix string) bool {
	rest, ok := strings.CutPrefix(at, prefix)
	return ok && (rest == "" || rest[0] == '/' || rest[0] == '?')
}

// lastPlace returns where the record that somebody holds was read, if the card
// may still be there.
func (a *agent) lastPlace(have *registry.Record) (place, bool) {
	if have != nil {
		last, _ := have.Metadata.Get(agentcard.URL)
		for _, at := range a.places {
			if at.shown() == last {
				return at, true
			}
		}
	}
	return place{}, false
}
