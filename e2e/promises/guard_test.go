//go:build linux

package promises_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// playGuards takes a guarded site through all that may let a request past its guard. Each step ends another user's session.
func playGuards(r *twinRun) {
	s := startGuardedSite(r, guardScript, pageScript)
	defer s.crowd()()
	s.expectAll()
	s.revoke()

	r.step("the nodes reload a new version of the guard")
	for _, n := range r.nodes {
		n.process.WriteFile("guard.js", guardScript+"\nglobalThis.edition = 2;")
		r.await(recovers, "the reload succeeds", func() error { return n.manage(http.MethodPost, "/v1/config/reload", nil, nil) })
	}
	s.expectAll()
	s.revoke()

	last := r.members()[len(r.members())-1]
	if r.shape.cluster {
		s.cutOffLeaf()
		r.cutStreams(last)
		s.awaitUnsynced(last)
		s.revoke()
		r.connectMembers(relay.Open)
		r.awaitCluster()
		s.expectAll()
	}
	s.restartInOutage(last)
	s.purge()
}

// playPlantedGuards passes only if the demands of playGuards are broken by scripts with usual mistakes: the
// guard reads sessions under names that no revocation has, and the page's key lacks the user.
func playPlantedGuards(r *twinRun) {
	s := startGuardedSite(r, plant(r, guardScript, "name = user", `name = "`+otherSpelling+`" + user`), plant(r, pageScript, "cacheKey: path", `cacheKey: "/page"`))
	s.expectAll()
	s.revoke()
	found := r.breaches
	r.breaches = nil
	for _, d := range []demand{current, discreet} {
		if !slices.ContainsFunc(found, func(v violation) bool { return v.demand == d }) {
			r.breach(d, "the planted fault goes unnoticed")
		}
	}
}

// crowd has random users visit each node until the result is called.
func (s *guardedSite) crowd() (leave func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	var visitors sync.WaitGroup
	for _, n := range s.nodes {
		random := s.fork()
		visitors.Go(func() {
			for retry.Sleep(ctx, pace/10) == nil {
				s.visit(ctx, n, pick(random, checks...), pick(random, siteUsers...))
			}
		})
	}
	return func() {
		cancel()
		visitors.Wait()
	}
}

// expect waits until a user gets a status. A wrong admission ends the wait too, since visit has reported it.
func (s *guardedSite) expect(n *node, check, user string, status int) {
	s.await(served, "a guard admits or refuses", func() error {
		if res, wrong := s.visit(s.ctx, n, check, user); res.status != status && !wrong {
			return fmt.Errorf("%s answers %s by %s with %d, not %d: %.200s", n.name, user, check, res.status, status, res.body)
		}
		return nil
	})
}

// expectValid waits until these nodes have admitted each user who has a session.
func (s *guardedSite) expectValid(nodes ...*node) {
	for _, n := range nodes {
		for _, check := range checks {
			for _, user := range siteUsers[s.ended:] {
				s.expect(n, check, user, http.StatusOK)
			}
		}
	}
}

// expectAll also waits for the refusals.
func (s *guardedSite) expectAll() {
	s.expectValid(s.running()...)
	for _, n := range s.running() {
		s.expect(n, byRule, stranger, http.StatusUnauthorized)
		for _, user := range siteUsers[:s.ended] {
			s.expect(n, byFetch, user, http.StatusUnauthorized)
			s.expect(n, byBinding, user, http.StatusUnauthorized)
		}
	}
}

// tell invalidates, and waits until each member has confirmed that or is fenced.
func (s *guardedSite) tell(mode string, selectors object) {
	s.await(invalidated, "wait=all ends", func() error {
		var c client.Confirmation
		err := s.nodes[0].manage(http.MethodPost, "/v1/invalidate", with(selectors, object{"mode": mode, "wait": "all"}), &c)
		if err == nil && len(c.Pending) > 0 {
			err = fmt.Errorf("%v are pending", c.Pending)
		}
		return err
	})
}

// revoke ends a session. That binds each member at once, also one that is cut off or dead, and a leaf from its first refusal on.
func (s *guardedSite) revoke() {
	user := siteUsers[s.ended]
	s.ended++
	s.step("the session of %s ends", user)
	s.must(s.server.put(user, ""))
	s.tell("hard", object{"prefixes": []string{user}})
	s.bar(user, s.run.members()...)
	s.expectAll()
	s.bar(user, s.leaves()...)
}

// purge demands that a purge of everything ends a verdict that has no input.
func (s *guardedSite) purge() {
	s.step("everything is purged")
	began := time.Now().UnixMilli()
	s.tell("hard", object{"all": true})
	for _, n := range s.nodes {
		s.await(invalidated, "the guard runs again", func() error {
			res, _ := s.visit(s.ctx, n, byRule, loyalUser)
			checked, err := strconv.ParseInt(res.header.Get("X-Checked"), 10, 64)
			if err != nil || checked >= began {
				return err
			}
			if err = fmt.Errorf("%s admits by a verdict from before a purge of everything", n.name); n.isLeaf() {
				return err
			}
			s.breach(invalidated, err.Error())
			return nil
		})
	}
	s.expectAll()
}

func (s *guardedSite) awaitUnsynced(n *node) {
	s.await(recovers, n.name+" notices that it is cut off", func() error {
		var status struct{ Synced bool }
		err := n.manage(http.MethodGet, "/v1/status", nil, &status)
		if status.Synced {
			return errors.New("it is synced")
		}
		return err
	})
}

// cutOffLeaf demands that a leaf goes on admitting its users. Afterwards its parent is the first member, which no step stops.
func (s *guardedSite) cutOffLeaf() {
	leaf := s.nodes[siteIndex]
	s.step("%s loses its link", leaf.name)
	leaf.connect(relay.Dead)
	s.awaitUnsynced(leaf)
	s.expectValid(leaf)
	leaf.links[0].Set(relay.Open)
	s.awaitCluster()
}

// restartInOutage takes the sessions' server away, and starts a node from its disk. A member has missed a
// revocation by then, and does not reach its peers at first.
func (s *guardedSite) restartInOutage(n *node) {
	if s.shape.cluster {
		s.stopped = n
		n.kill()
	}
	s.revoke()
	s.step("the server of the sessions is dead")
	s.connect(relay.Dead)
	s.tell("verify", object{"all": true})
	s.expectValid(s.running()...)
	if s.shape.cluster {
		s.connectMembers(relay.Dead)
	} else {
		n.kill()
	}
	n.start()
	s.stopped = nil
	s.expect(n, byRule, loyalUser, http.StatusOK)
	for _, check := range []string{byFetch, byBinding} {
		together(siteUsers, func(user string) {
			if res, _ := s.visit(s.ctx, n, check, user); res.status == http.StatusOK && s.shape.cluster {
				s.breach(current, fmt.Sprintf("%s admits %s by %s with a copy that it has not synced", n.name, user, check))
			}
		})
	}
	if s.shape.cluster {
		s.connectMembers(relay.Open)
		s.awaitCluster()
		s.expectValid(n)
	}
	s.repair()
	s.expectAll()
}
