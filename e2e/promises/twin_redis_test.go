//go:build linux

package promises_test

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

const twinKeys = 12

// A redisFault happens to both servers.
type redisFault struct {
	name       string
	begin, end func(s *twinRedis)
	answers    bool // reads go on meanwhile
	replica    bool // reads go on, but another server may have newer data
}

func openFront(s *twinRedis) { s.front.Set(relay.Open) }

var redisFaults = []redisFault{
	{name: "dead", begin: func(s *twinRedis) { s.front.Set(relay.Dead) }, end: openFront},
	{name: "silent", begin: func(s *twinRedis) { s.front.Set(relay.Hung) }, end: openFront},
	{name: "slow", begin: func(s *twinRedis) { s.front.Delay(lag) }, end: func(s *twinRedis) { s.front.Delay(0) }, answers: true},
	{name: "restarted", begin: (*twinRedis).crash, end: (*twinRedis).restart},
	{name: "demoted", begin: (*twinRedis).demote, end: (*twinRedis).failOver, replica: true},
	{name: "full", begin: func(s *twinRedis) { s.tell(s.address, "CONFIG", "SET", "maxmemory", "1") },
		end: func(s *twinRedis) { s.tell(s.address, "CONFIG", "SET", "maxmemory", "0") }, answers: true},
}

// A redisTwin has nodes in front of one of two equal servers.
type redisTwin struct {
	*twinRun
	direct, behind *twinRedis
	fault          redisFault
	recovering     bool
}

// A slot is what happens to one key. All slots run at once, and each ends at its first breach.
type slot struct {
	*redisTwin
	key      string
	random   *rand.Rand
	states   []reply           // what a read has got or would have got; the last is the current one
	gone     int               // how many of them are deleted or replaced, as a node has said
	informed []*node           // which must know the current state by now
	tags     map[string]string // of the values that were written through a node
	ended    bool
}

func (h *redisTwin) newSlot(key string) *slot {
	return &slot{redisTwin: h, key: key, random: h.fork(), states: []reply{noValue}, tags: map[string]string{}}
}

var (
	noValue     = reply{status: http.StatusNotFound}
	valueIsKept = reply{status: http.StatusPreconditionFailed}
)

func valueOf(content string) reply { return reply{status: http.StatusOK, body: content} }

func drawKey(random *rand.Rand, number int) string {
	if random.IntN(3) == 0 {
		return fmt.Sprint("session:", number)
	}
	key := pick(random, "", "", "user:", "/api/", "page:https://example.org/", "{a}", " ", "../") + fmt.Sprint(number, ":")
	for range random.IntN(3) {
		key += pick(random, word(random), strings.ToUpper(word(random)), "/", "//", "/./", " ", "%2F", "?a=1#b", "*", "ä", "\n", "\xff\x00", strings.Repeat("long", 150), strings.Repeat("\xff", 900),
			base64.StdEncoding.EncodeToString(drawBytes(random, 32)))
	}
	return key
}

func drawBytes(random *rand.Rand, size int) []byte {
	all := make([]byte, size)
	for i := range all {
		all[i] = byte(random.Uint32())
	}
	return all
}

func playRedisTwin(r *twinRun) {
	h := &redisTwin{twinRun: r, direct: startTwinRedis(r), behind: startTwinRedis(r)}
	var slots []*slot
	for i := range twinKeys {
		slots = append(slots, h.newSlot(drawKey(r.random, i)))
	}
	faults := rounds(r, redisFaults)
	for round := range faults {
		for _, s := range []*twinRedis{h.direct, h.behind} {
			s.tell(s.address, "SET", unreadKey(round), "kept")
		}
	}
	r.startNodes(func(n *node) object {
		if n.isLeaf() {
			return nil
		}
		return object{"registries": []object{{"name": "r", "type": "redis", "address": h.behind.front.Address, "write": true}}}
	})
	all := func(do func(s *slot)) { together(slots, do) }

	for round, f := range faults {
		r.step("Redis works")
		all((*slot).live)
		if f.replica {
			slots[0].reachFromEachMember()
		}
		r.step("Redis is %s", f.name)
		h.fault = f
		f.begin(h.direct)
		f.begin(h.behind)
		if f.replica {
			(&slot{redisTwin: h, key: unreadKey(round)}).readUnheld()
		}
		all((*slot).endure)
		r.step("Redis recovers")
		f.end(h.direct)
		f.end(h.behind)
		h.fault, h.recovering = redisFault{}, true
		all((*slot).recover)
		h.recovering = false
	}
	r.withoutAMember(func(n *node) { pick(r.random, slots...).set(n, "", 0) }, func() { all((*slot).live) })
	r.step("all nodes run")
	all((*slot).readEverywhere)
	r.step("the run ends")
}

// live makes some operations while Redis works. The last one may be a write that nobody
// has read when the next fault comes.
func (s *slot) live() {
	for range 5 {
		switch n := pick(s.random, s.members()...); s.random.IntN(10) {
		case 0, 1:
			s.set(n, "", pick(s.random, 0, time.Hour))
		case 2, 3:
			s.set(n, pick(s.random, "If-Match", "If-None-Match"), 0)
		case 4, 5:
			s.remove(n)
		case 6:
			s.changeInRedis()
		case 7:
			s.expire(n)
		default:
			s.readEverywhere()
		}
	}
}

func (s *slot) endure() {
	s.readEverywhere()
	if s.random.IntN(4) == 0 {
		s.set(pick(s.random, s.members()...), "", 0)
	}
}

// unreadKey returns a key that is older than the nodes, and that nobody asks for before this round.
func unreadKey(round int) string { return fmt.Sprint("unread:", round) }

// reachFromEachMember lets each member see the server as the master, by which it dates later answers.
func (s *slot) reachFromEachMember() {
	q := s.request(http.MethodGet)
	q.target += "?max_age=0s"
	for _, n := range s.members() {
		s.ask(n, q)
	}
}

// readUnheld demands the value from each node. One that still takes the server for dead may need some tries.
func (s *slot) readUnheld() {
	q := s.request(http.MethodGet)
	together(s.running(), func(n *node) {
		s.compare(func() twinPair {
			got, _ := s.ask(n, q)
			return twinPair{operation: q.String(), node: n, got: got, direct: s.command(noValue, "GET", s.key), underWay: got.failed()}
		})
	})
}

// recover has each member write once, which may take some tries.
func (s *slot) recover() {
	s.readEverywhere()
	for _, n := range s.members() {
		s.set(n, "", 0)
	}
	s.readEverywhere()
}

func (s *slot) current() reply { return s.states[len(s.states)-1] }

// drawValue returns content that the key has not had, unless it is empty.
func (s *slot) drawValue() string {
	version := fmt.Sprint(len(s.states))
	return pick(s.random, "version "+version, version, `{ "version": `+version+" }\n", "<html>"+version, version+string(drawBytes(s.random, 40)), version+strings.Repeat(".", 20_000), "")
}

// command sends a command directly. otherwise is what Redis's nil means.
func (s *slot) command(otherwise reply, command ...string) reply {
	content, err := askRedis(s.direct.front.Address, limitFor(s.fault.name == "silent"), command...)
	switch {
	case errors.Is(err, errNil):
		return otherwise
	case err != nil:
		return reply{remark: err.Error()}
	case command[0] != "GET":
		content = ""
	}
	return valueOf(content)
}

// ask sends a request through a node. Only a value's own bytes can be compared with Redis's answer.
func (s *slot) ask(n *node, q twinRequest) (a reply, tag string) {
	a = s.exchange(q, n.data, n.token, testkit.Patience, "Etag")
	tag, a.header = a.header["Etag"], nil
	if q.method != http.MethodGet || a.status != http.StatusOK {
		a.remark, a.body = a.remark+" "+a.body, ""
	}
	return a, tag
}

func (s *slot) request(method string) twinRequest {
	return twinRequest{method: method, target: "/v1/values/" + url.PathEscape(s.key), header: map[string]string{}}
}

func (s *slot) readEverywhere() {
	goesOn := make([]bool, len(s.running()))
	together(s.running(), func(n *node) { goesOn[slices.Index(s.running(), n)] = s.read(n) })
	s.ended = slices.Contains(goesOn, false)
	if s.fault.name == "" {
		s.gone = len(s.states) - 1 // each node has shown the current state
	}
}

// read reports whether the slot goes on.
func (s *slot) read(n *node) bool {
	q := s.request(http.MethodGet)
	return !s.ended && s.compare(func() twinPair {
		p := twinPair{operation: q.String(), node: n, outage: s.fault.name != "" && !s.fault.answers, unproven: s.fault.replica,
			earlier: func() (gone, held []reply) { return s.states[:s.gone], s.states[s.gone:] }}
		p.got, _ = s.ask(n, q)
		p.direct = s.command(noValue, "GET", s.key)
		p.underWay = !slices.Contains(s.informed, n) || s.recovering && p.got.failed()
		return p
	})
}

// write sends a write both ways, and then compares what the two servers have.
func (s *slot) write(n *node, q twinRequest, next reply, command ...string) {
	if s.ended {
		return
	}
	direct := s.command(valueIsKept, command...)
	s.ended = !s.compare(func() twinPair {
		got, tag := s.ask(n, q)
		if tag != "" && got.status == http.StatusOK {
			s.tags[q.body] = tag
		}
		return twinPair{operation: q.String(), node: n, direct: direct, got: got, outage: s.fault.name != "", underWay: s.recovering && got.failed(), once: !s.recovering}
	})
	if direct.status == http.StatusOK {
		s.states = append(s.states, next)
		s.gone, s.informed = len(s.states)-1, s.members()
	}
	if !s.ended && s.fault.name == "" && !slices.Contains(command, fmt.Sprint(briefLife.Milliseconds())) {
		s.ended = !s.compare(func() twinPair {
			return twinPair{operation: "what Redis has after " + q.String(), node: n, direct: s.stateIn(s.direct), got: s.stateIn(s.behind)}
		})
	}
}

func (s *slot) stateIn(server *twinRedis) reply {
	const script = `return (redis.call("TTL", KEYS[1]) > 0 and "with a TTL: " or "for good: ") .. (redis.call("GET", KEYS[1]) or "nothing")`
	state, err := askRedis(server.address, testkit.Patience, "EVAL", script, "1", s.key)
	if err != nil {
		return reply{remark: err.Error()}
	}
	return valueOf(state)
}

// set writes a new value. condition is the name of a header, or "".
func (s *slot) set(n *node, condition string, ttl time.Duration) {
	q := s.request(http.MethodPut)
	q.body = s.drawValue()
	command := []string{"SET", s.key, q.body}
	expected := pick(s.random, s.current(), pick(s.random, s.states...))
	switch tag := s.tags[expected.body]; {
	case condition == "If-None-Match":
		q.header[condition], command = "*", append(command, "NX")
	case condition != "" && (tag == "" || expected.status != http.StatusOK):
		q.header[condition], command = "*", append(command, "XX")
	case condition != "":
		const script = `return redis.call("GET", KEYS[1]) == ARGV[2] and redis.call("SET", KEYS[1], ARGV[1])`
		q.header[condition], command = tag, []string{"EVAL", script, "1", s.key, q.body, expected.body}
	case ttl > 0:
		q.target, command = q.target+"?ttl="+ttl.String(), append(command, "PX", fmt.Sprint(ttl.Milliseconds()))
	}
	s.write(n, q, valueOf(q.body), command...)
}

func (s *slot) remove(n *node) { s.write(n, s.request(http.MethodDelete), noValue, "DEL", s.key) }

const briefLife = 300 * time.Millisecond

// expire writes a value that ends at once, and reads it after its end.
func (s *slot) expire(n *node) {
	s.set(n, "", briefLife)
	s.ask(pick(s.random, s.running()...), s.request(http.MethodGet)) // so a node may hold it; either answer is right
	s.ended = s.ended || retry.Sleep(s.ctx, briefLife+10*time.Millisecond) != nil
	s.states, s.informed = append(s.states, noValue), nil
	s.readEverywhere()
}

// changeInRedis is the write of a program that does not use the nodes.
func (s *slot) changeInRedis() {
	next := pick(s.random, noValue, valueOf(s.drawValue()))
	command := []string{"SET", s.key, next.body}
	if next.equals(noValue) {
		command = []string{"DEL", s.key}
	}
	_, err := askRedis(s.direct.address, testkit.Patience, command...)
	_, other := askRedis(s.behind.address, testkit.Patience, command...)
	if err := cmp.Or(err, other); err != nil {
		s.t.Error(err)
	}
	s.states, s.informed = append(s.states, next), nil
}
