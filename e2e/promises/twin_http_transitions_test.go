//go:build linux

package promises_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/testkit/relay"
)

const promptResources = 8

// drawPromptResource returns a resource with an ETag that answers at once. A mirror keeps the
// first one, and revalidates it each time.
func drawPromptResource(random *rand.Rand, number int) resource {
	res := resource{target: "/0", policy: "no-cache"}
	if number > 0 {
		res = drawResource(random, number)
	}
	res.speed, res.ticket, res.tagged, res.status = "", false, true, http.StatusOK
	return res
}

// playHTTPTransitions does not rest between a write, an outage and the recovery.
func playHTTPTransitions(r *twinRun) {
	h, stories := newHTTPTwin(r, promptResources, drawPromptResource)
	h.startMirrors(object{"address": "http://" + h.behind.front.Address})
	steady, written := stories[0], stories[1:]
	for range *twinRounds {
		r.step("clients write with conditions")
		together(written, (*story).writeWithConditions)
		together(stories, (*story).readPlainly)
		together(written, func(s *story) { s.write(pick(s.random, s.members()...)) })
		r.step("the origin dies directly after the writes")
		h.suffer(originFault{name: "dead", link: relay.Dead})
		together(stories, (*story).readPlainly)
		for end := now() + longOutage; now() < end; r.rest(pace) {
			steady.readPlainly()
		}
		r.step("the origin recovers")
		steady.change(0)
		h.suffer(originFault{})
		together(r.members(), steady.noticeRecovery)
		h.recovering = true
		together(stories, (*story).readPlainly)
		h.recovering = false
	}
	r.step("the run ends")
}

// longOutage lets the default back-off grow far beyond the time that noticeRecovery takes.
const longOutage = 20 * time.Second

func (s *story) plainRead() twinRequest {
	return twinRequest{method: http.MethodGet, target: s.target, header: map[string]string{"User-Agent": "twin"}}
}

// readPlainly always sends the same request, so that it meets the copy that it has left.
func (s *story) readPlainly() { s.readAtOnce(s.running(), s.plainRead) }

// noticeRecovery demands the origin's answer within a few reads. A node lets one read try in each
// shortest back-off, so a stall only gives it more time.
func (s *story) noticeRecovery(n *node) {
	const reads = 3
	var p twinPair
	for i, began := 0, now(); i < reads+int(s.stalledSince(began)/stallWeight/defaultRecheckMin); i++ {
		<-time.After(defaultRecheckMin + pace)
		if p = s.both(n, s.plainRead()); p.got.equals(p.direct) {
			return
		}
	}
	s.breach(noWorse, fmt.Sprint("the origin is back, and the node goes on backing off: ", p))
}

// writeWithConditions makes writes that the origin takes, and writes that it refuses.
func (s *story) writeWithConditions() {
	for _, i := range s.random.Perm(4) {
		s.readPlainly()
		q := s.plainRead()
		held := s.tagAt(q.to(s.ctx, "origin"), s.editions[len(s.editions)-1])
		q.method, q.body = pick(s.random, http.MethodPut, http.MethodPatch, http.MethodDelete), word(s.random)
		switch i {
		case 0:
			q.header["If-None-Match"] = "*"
		case 1:
			q.header["If-Match"] = "*"
		case 2:
			s.change(0) // the tag now matches only the nodes' copies
			fallthrough
		default:
			q.header["If-Match"] = cmp.Or(held, `"none"`)
		}
		s.send(pick(s.random, s.running()...), q)
	}
}
