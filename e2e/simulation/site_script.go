package simulation

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A siteScript has visitors read a site whose pages change, go and come back. Each round has one path on both
// hosts, and ends with an outage. Requests come one at a time, so that the model needs no order of events.
type siteScript struct {
	script
	site      *site
	entrances []*node // those that visitors ask
	visitors  []visitor
	pages     []*page // of the round
}

const siteRounds = 2

// RunSite runs the script of a seed for a web site, and fails the test at the first answer that the model forbids.
func RunSite(t *testing.T, seed uint64) {
	withSite(t, seed, func(s *siteScript) {
		for i := range siteRounds {
			s.draw(i, s.chance(25))
			s.round()
		}
	})
}

func withSite(t *testing.T, seed uint64, play func(*siteScript)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, mirrored, 3, nil)
		origin := &site{note: w.judge.note, pages: map[pageURL]*page{}}
		w.front = &front{origin: origin, ofMirror: "profile: site"}
		defer w.close()
		play(&siteScript{script: script{world: w, rng: rand.New(rand.NewPCG(seed, 2))}, site: origin})
	})
}

func pathOfRound(round int, unlinked bool) string {
	if unlinked {
		return fmt.Sprint("/unlinked", round)
	}
	return fmt.Sprint("/page", round)
}

func (s *siteScript) draw(round int, unlinked bool) {
	path := pathOfRound(round, unlinked)
	s.entrances, s.visitors, s.pages = s.nodes(), nil, nil
	if s.chance(50) {
		s.entrances = []*node{pick(s.rng, s.nodes())}
	} else if s.chance(30) {
		s.entrances = s.net.members
	}
	like := page{policy: pick(s.rng, policies), translated: s.chance(50), validated: s.chance(50), plainErrors: s.chance(30), unlinked: unlinked}
	accepts := []string{firefox, chrome}
	for i, v := range []visitor{{}, {}, {}, {}, {cookie: "session=ann"}, {cookie: "session=bob"}, {token: "Bearer eve"}} {
		v.address, v.accept, v.language = fmt.Sprint("192.0.2.", i+1), pick(s.rng, accepts), pick(s.rng, []string{"en", "de", "es"})
		s.visitors = append(s.visitors, v)
	}
	for _, host := range []string{"shop.example", "blog.example"} {
		p := like
		p.url, p.history = pageURL{host, path}, history{sent: map[response]time.Time{}, owed: map[visitor]bool{}}
		s.judge.note(p.url.String(), "%s has %s: %s; translated: %t, ETag: %t, plain errors: %t", p.url, p.header, p.value, p.translated, p.validated, p.plainErrors)
		s.site.locked(func() { s.site.pages[p.url] = &p })
		s.pages = append(s.pages, &p)
	}
}

var removals = []int{http.StatusNotFound, http.StatusNotFound, http.StatusGone, http.StatusUnauthorized, http.StatusForbidden, http.StatusFound}

func (s *siteScript) round() {
	s.mend()
	s.setOutage("")
	s.pass(time.Minute) // the nodes probe an origin that has failed
	p, bystander := s.pages[0], s.pages[1]
	s.publish(bystander, http.StatusOK, 3)
	if s.chance(30) { // a draft
		s.publish(p, pick(s.rng, removals), 3)
	}
	for range 1 + s.rng.IntN(2) {
		s.publish(p, http.StatusOK, 8)
		if s.chance(50) {
			address := pick(s.rng, []string{bannedAddress, limitedAddress, failedAddress})
			s.visit(visitor{address: address, accept: firefox, language: "fr", cookie: pick(s.rng, []string{"", "session=mal"})}, p, false)
		}
		if s.chance(20) {
			s.reboot(pick(s.rng, s.entrances))
		}
		if s.chance(60) {
			s.publish(p, pick(s.rng, removals), 2)
		} else if s.chance(20) {
			s.purge()
		}
	}
	s.setOutage(pick(s.rng, []outage{refusing, refusing, failing, silent}))
	if s.chance(20) {
		s.reboot(pick(s.rng, s.entrances))
	}
	for _, p := range s.pages {
		for _, v := range s.visitors {
			s.visit(v, p, true)
		}
	}
}

// publish changes a page, and has it viewed at least once.
func (s *siteScript) publish(p *page, status, maxViews int) {
	s.site.locked(func() { p.change(status) })
	s.judge.note(p.url.String(), "version %d has the status %d", p.version, status)
	for range 1 + s.rng.IntN(maxViews) {
		s.pass(pick(s.rng, []time.Duration{0, 0, 10 * time.Second, 25 * time.Second}))
		if v := pick(s.rng, s.visitors); s.chance(10) {
			s.visitSlowly(v, p)
		} else {
			s.visit(v, p, false)
		}
	}
}

// visitSlowly has the origin answer only after the visitor would have got a copy.
func (s *siteScript) visitSlowly(v visitor, p *page) {
	const delay = 8 * time.Second
	s.judge.note(p.url.String(), "the next answer takes %s", delay)
	s.site.locked(func() { s.site.delay = delay })
	s.visit(v, p, true)
	s.site.locked(func() { s.site.delay = 0 })
	s.pass(delay)
}

func (s *siteScript) visit(v visitor, p *page, originFails bool) {
	if s.t.Failed() {
		return
	}
	n, asked, ended := pick(s.rng, s.entrances), time.Now(), 0
	s.site.locked(func() { ended = p.ended })
	got, how, err := n.running.proxy.get(v, p.url)
	s.must(err)
	s.judge.note(p.url.String(), "%s gives %s %v: %s", n.name, v, got, how)
	s.site.locked(func() {
		if rule := p.brokenRule(v, got, asked, ended, originFails); rule != "" {
			s.t.Errorf("\n%sThe last answer is wrong: %s.", s.story(p.url.String()), rule)
		} else if !originFails {
			p.noteViewed(v, got)
		}
	})
	s.pass(3 * time.Second) // for what the request has begun in the background
}

// purge edits the path on both hosts, and invalidates it.
func (s *siteScript) purge() {
	n := pick(s.rng, s.net.members)
	s.judge.note("", "%s purges the path", n.name)
	selector, err := mirror.URLSelector(sourceName, s.pages[0].url.path)
	s.must(err)
	s.must(n.running.Invalidate(n.running.ctx, &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{selector}}))
	s.site.locked(func() {
		for _, p := range s.pages {
			p.change(p.status)
			p.notePurged()
		}
	})
	s.pass(time.Second)
}

// reboot leaves a node with only its disk.
func (s *script) reboot(n *node) {
	s.stop(n, nil)
	s.restart(n)
	if s.net.parent == nil {
		s.chooseParent()
	}
	s.pass(5 * time.Second)
}

func (s *siteScript) setOutage(o outage) {
	if o != "" {
		s.judge.note("", "the origin %s", o)
	}
	s.site.locked(func() { s.site.outage = o })
}

// story returns the events that concern a URL, since it was drawn.
func (s *script) story(url string) string {
	s.judge.mu.Lock()
	defer s.judge.mu.Unlock()
	var text strings.Builder
	for _, e := range s.judge.events {
		if e.name == url || e.name == "" && text.Len() > 0 {
			text.WriteString(e.text + "\n")
		}
	}
	return text.String()
}
