package simulation

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Deployments are the configurations among which the seeds of [RunAudiences] take turns.
var Deployments = []deployment{
	{}, {profile: "api"}, {profile: "site"}, {profile: "downloads"}, {profile: "npm"},
	{profile: "api", logsIn: true}, {profile: "site", ttl: 20 * time.Second}, {profile: "npm", anyAddress: true, credentials: true},
	{profile: "site", unlisted: true}, {profile: "npm", unlisted: true}, {profile: "site", grace: time.Hour}, {profile: "api", grace: time.Hour},
}

const (
	// forTheNode is the token that clients need if the node logs in.
	forTheNode     = "a-token-for-the-node"
	audienceRounds = 2
)

// mirrorSettings returns the configuration of each node.
func (d deployment) mirrorSettings(login string) (ofHTTP, ofMirror string) {
	add := func(wanted bool, format string, args ...any) {
		if wanted {
			ofMirror += fmt.Sprintf(format+", ", args...)
		}
	}
	add(d.profile != "", "profile: %s", d.profile)
	add(d.isSite(), "purge_from: [%s]", officeAddress)
	add(d.ttl > 0, "ttl: %s", d.ttl)
	add(d.grace > 0, "stale_while_revalidate: %s", d.grace)
	add(d.anyAddress, "forward: [X-Forwarded-For]")
	add(d.credentials, "credentials: private")
	add(d.logsIn, "token: %s", login)
	if !d.unlisted {
		ofHTTP = "trusted_proxies: [" + balancerAddress + "], "
	}
	if d.logsIn {
		ofHTTP += fmt.Sprintf("tokens: [{name: ci, sha256: %x, scopes: [read, write]}]", sha256.Sum256([]byte(forTheNode)))
	}
	return ofHTTP, ofMirror
}

// An audienceScript has clients read an origin that tells them apart. Each round has new resources, one or more
// for each audience. It takes random steps, cuts the origin off, and then lets every client ask for everything.
type audienceScript struct {
	script
	deployment
	origin   *guardedOrigin
	login    string // the node's token
	balanced bool   // clients come through a load balancer, which names them

	// These are of the round.
	entrances []*node
	clients   []client
	resources []*resource
	revoked   string // a token for which a node has passed on a 401
}

// RunAudiences runs the script of a seed, and reports for each resource the first answer that the model forbids.
func RunAudiences(t *testing.T, seed uint64) {
	Deployments[seed%uint64(len(Deployments))].Run(t, seed)
}

// Run is [RunAudiences] for one deployment.
func (d deployment) Run(t *testing.T, seed uint64) {
	withAudiences(t, d, seed, func(s *audienceScript) {
		var drawn [audienceRounds][]*resource // a site has all its links from the start
		for i := range drawn {
			for _, a := range []audience{everybody, everybody, everybody, allButOne, theOffice, loggedIn, eachAddress, eachTenant, eachUser, eachRequest} {
				drawn[i] = append(drawn[i], s.draw(a))
			}
		}
		for i := range drawn {
			s.resources = drawn[i]
			s.round(i)
		}
	})
}

func withAudiences(t *testing.T, d deployment, seed uint64, play func(*audienceScript)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, mirrored, 3, nil)
		defer w.close()
		s := &audienceScript{script: script{world: w, rng: rand.New(rand.NewPCG(seed, 4))}, deployment: d}
		s.origin = &guardedOrigin{note: w.judge.note, resources: map[string]*resource{}, revoked: map[string]bool{}}
		s.balanced = !s.isSite() || s.unlisted || s.chance(50) // only a site tells the origin of a client that comes directly
		s.useLogin("first-login")
		play(s)
	})
}

func (s *audienceScript) useLogin(token string) {
	if s.logsIn {
		s.login = token
	}
	ofHTTP, ofMirror := s.mirrorSettings(token)
	s.front = &front{s.origin, ofHTTP, ofMirror}
}

var (
	forbiddingReuse = []string{"no-cache", "no-store", "private, no-store", "no-cache, must-revalidate", "must-revalidate, max-age=0"}
	cacheControls   = slices.Concat(forbiddingReuse, []string{"", "", "", "private", "private, max-age=600", "max-age=20", "public, max-age=20"})
)

func (s *audienceScript) draw(a audience) *resource {
	r := &resource{path: fmt.Sprint("/thing", len(s.origin.resources)), mediaType: "application/json", cacheControl: pick(s.rng, cacheControls),
		varies: s.chance(30), tagged: s.chance(50), dated: s.chance(50),
		editions: []edition{{a, http.StatusForbidden, time.Now().Add(-time.Hour)}},
		evidence: evidence{taken: map[int]bool{}, refused: map[client]int{}, owed: map[client]bool{}}}
	if a == eachRequest {
		r.path, r.cacheControl = "/-"+r.path, pick(s.rng, forbiddingReuse) // npm has no packages there
	}
	switch {
	case s.isSite():
		kind := pick(s.rng, [][2]string{{"", "text/html"}, {"", "text/html"}, {".png", "image/png"}, {".js", "text/javascript"}})
		r.publication = pick(s.rng, []publication{linked, linked, linked, linked, mapped, unfollowed, disallowed, mailed})
		r.path, r.mediaType = "/"+string(r.publication)+r.path+kind[0], kind[1]
	case s.hasPackages() && a != eachRequest && s.chance(60):
		r.path, r.mediaType = r.path+"/-/lib-1.0.0.tgz", "application/octet-stream"
	}
	s.origin.resources[r.path] = r
	return r
}

func (s *audienceScript) round(number int) {
	token := fmt.Sprint("eve", number)
	s.begin(token)
	for range 20 + s.rng.IntN(60) {
		s.step(token)
	}
	s.cutOff()
}

// begin starts a round, in which a token may be revoked.
func (s *audienceScript) begin(token string) {
	s.origin.locked(func() { s.origin.outage = "" })
	s.mend()
	s.pass(time.Minute) // the nodes probe an origin that has failed
	if s.entrances = s.net.members; s.chance(40) {
		s.entrances = []*node{pick(s.rng, s.net.members)}
	} else if !s.logsIn && s.chance(50) {
		s.entrances = s.nodes()
	}
	s.clients = []client{{address: officeAddress}, {address: branchAddress}, {address: homeAddress}, {address: forgerAddress}, {address: bannedAddress},
		{address: homeAddress, tenant: "red"}, {address: homeAddress, tenant: "blue"}}
	if !s.logsIn {
		s.clients = append(s.clients, client{address: homeAddress, cookie: "session=ann"}, client{address: homeAddress, cookie: "CookieConsent=no"},
			client{address: homeAddress, token: "joe"}, client{address: homeAddress, token: token}, client{address: officeAddress, token: token})
	}
	for _, r := range s.resources {
		s.judge.note(r.path, "%s is %s for %s, with Cache-Control %q; Vary: %t, ETag: %t, Last-Modified: %t",
			r.path, r.mediaType, r.editions[0].audience, r.cacheControl, r.varies, r.tagged, r.dated)
	}
}

func (s *audienceScript) step(token string) {
	switch r, n := pick(s.rng, s.resources), s.rng.IntN(100); {
	case n < 65:
		s.view(r, pick(s.rng, s.present()))
	case n < 80:
		s.view(r, s.crowd()...)
	case n < 85:
		s.pass(25 * time.Second)
	case n < 88:
		s.change(r, r.editions[r.latest()])
	case n < 95:
		s.withdraw(pick(s.rng, s.resources[:2]))
	case n < 97:
		s.reboot(pick(s.rng, s.entrances))
	case s.logsIn:
		s.changeLogin()
	case s.revoked != token:
		s.revoke(token)
	}
}

// present returns the clients with the tokens that the origin sees now.
func (s *audienceScript) present() []client {
	all := slices.Clone(s.clients)
	for i := range all {
		all[i].token = cmp.Or(s.login, all[i].token)
	}
	return all
}

func (s *audienceScript) presentAsSeen() []client {
	all := s.present()
	for i := range all {
		all[i] = s.seen(all[i])
	}
	return all
}

func (s *audienceScript) crowd() (some []client) {
	for range 2 + s.rng.IntN(4) {
		some = append(some, pick(s.rng, s.present()))
	}
	return some
}

func (s *audienceScript) change(r *resource, e edition) {
	if e.modified = time.Now(); r.forbidsReuse() && !s.isSite() && s.profile != "npm" { // the new edition may look like a ticket
		clear(r.owed)
	}
	s.judge.note(r.path, "edition %d is for %s", r.latest()+1, e.audience)
	s.origin.locked(func() { r.editions = append(r.editions, e) })
}

// withdraw removes or locks a public resource. The node mostly learns of that.
func (s *audienceScript) withdraw(r *resource) {
	if r.editions[r.latest()].audience != everybody {
		return
	}
	s.view(r, pick(s.rng, s.present()[:4]))
	ways := []edition{{audience: nobody, refusal: http.StatusNotFound}, {audience: nobody, refusal: http.StatusGone},
		{audience: theOffice, refusal: http.StatusForbidden}, {audience: loggedIn, refusal: pick(s.rng, []int{http.StatusUnauthorized, http.StatusFound})}}
	e := pick(s.rng, ways)
	if e.audience == loggedIn && r.mediaType == "text/html" && s.chance(50) {
		e.refusal = http.StatusOK
	}
	clear(r.owed)
	s.change(r, e)
	if e.audience != nobody || s.chance(40) {
		s.view(r, pick(s.rng, s.present()))
		return
	}
	method, status, n := http.MethodDelete, pick(s.rng, []int{http.StatusOK, http.StatusNoContent, http.StatusSeeOther}), pick(s.rng, s.net.members)
	if s.isSite() && s.chance(30) {
		method = "PURGE"
	}
	s.origin.locked(func() { s.origin.deleted, r.doubted = status, true })
	got, _ := s.send(n, method, r.path, client{address: officeAddress})
	s.judge.note(r.path, "%s answers a %s with %d", n.name, method, got.Status)
	if got.Status >= http.StatusBadRequest {
		s.t.Errorf("a %s gets %d", method, got.Status)
	}
	s.pass(settled)
	for _, c := range s.presentAsSeen() {
		r.refused[c] = r.latest()
	}
}

// changeLogin restarts one node after the other with a new token.
func (s *audienceScript) changeLogin() {
	s.useLogin(fmt.Sprint("login-", s.rng.Uint32()))
	s.judge.note("", "the node's token becomes %s", s.login)
	for _, n := range s.nodes() {
		s.reboot(n)
	}
}

func (s *audienceScript) revoke(token string) {
	s.origin.locked(func() { s.origin.revoked[token] = true })
	n := pick(s.rng, s.entrances)
	got, _ := s.send(n, http.MethodGet, "/other", client{address: officeAddress, token: token})
	s.judge.note("", "the origin revokes %s, and %s answers it with %d", token, n.name, got.Status)
	s.pass(settled)
	s.revoked = token
}

// cutOff fails the origin, perhaps in the middle of some fetches.
func (s *audienceScript) cutOff() {
	how, r := pick(s.rng, []outage{refusing, refusing, failing, silent}), pick(s.rng, s.resources)
	time.AfterFunc(time.Duration(s.rng.Int64N(int64(3*answerTime))), func() {
		s.judge.note("", "the origin %s", how)
		s.origin.locked(func() { s.origin.outage = how })
	})
	for _, read := range s.read(r, true, s.crowd()) {
		if !read.got.isContent() && read.got.Status < http.StatusInternalServerError { // no node can find out whom else the origin refuses
			clear(r.owed)
		}
	}
	s.pass(settled)
	if s.chance(30) {
		for _, n := range s.entrances {
			s.reboot(n)
		}
	}
	for _, r := range s.resources {
		if how == silent { // each would wait for the whole timeout
			s.read(r, true, s.present())
			continue
		}
		for _, c := range s.present() {
			s.read(r, true, []client{c})
		}
	}
}

// settled is long enough for what a request begins in the background.
const settled = 3 * time.Second

// view has clients read while the origin works.
func (s *audienceScript) view(r *resource, clients ...client) {
	reads := s.read(r, false, clients)
	s.pass(settled)
	s.origin.locked(func() {
		for _, refused := range []bool{false, true} { // of concurrent reads, a refusal may have come last
			for _, read := range reads {
				if read.got.Refused == refused {
					s.learn(r, read, s.presentAsSeen())
				}
			}
		}
		if s.isRude(r) {
			s.fail(r, "the node invents only the stranger's requests, for what a site has published for crawlers")
		}
	})
}

// read has clients ask at the same time, and judges what they get.
func (s *audienceScript) read(r *resource, outage bool, clients []client) []reading {
	var all sync.WaitGroup
	reads := make([]reading, len(clients))
	for i, c := range clients {
		n, read := pick(s.rng, s.entrances), &reads[i]
		*read = reading{client: s.seen(c), asked: time.Now(), outage: outage, revoked: c.token != "" && c.token == s.revoked}
		all.Go(func() {
			got, how := s.send(n, http.MethodGet, r.path, c)
			s.origin.locked(func() {
				read.got = got
				s.judge.note(r.path, "%s gives %s %v: %s", n.name, c, got, how)
				s.fail(r, s.brokenRule(r, *read))
				r.taken[got.Ticket], r.doubted = true, r.doubted || !got.isContent()
			})
		})
	}
	all.Wait()
	return reads
}

// fail reports the first rule that is broken for a resource. The caller holds the origin's lock.
func (s *audienceScript) fail(r *resource, rule string) {
	if rule != "" && !r.failed {
		r.failed = true
		s.t.Errorf("%+v\n%sThe end is wrong: %s.", s.deployment, s.story(r.path), rule)
	}
}

// send makes one request. It also returns the header Cache-Status.
func (s *audienceScript) send(n *node, method, path string, c client) (got reply, how string) {
	from, text := c.address, method+" "+path+" HTTP/1.1\r\nHost: "+guardedHost+"\r\nAccept: */*\r\n"
	add := func(prefix, value string) {
		if value != "" {
			text += prefix + value + "\r\n"
		}
	}
	var named []string
	if c.address == forgerAddress {
		named = append(named, officeAddress)
	}
	if s.balanced && method == http.MethodGet {
		from, named = balancerAddress, append(named, c.address)
	}
	add("X-Forwarded-For: ", strings.Join(named, ", "))
	if s.logsIn {
		c.token = forTheNode
	}
	add("X-Tenant-Id: ", c.tenant)
	add("Cookie: ", c.cookie)
	add("Authorization: Bearer ", c.token)
	s.must(n.running.proxy.exchange(from, text+"\r\n", func(resp *http.Response) error {
		got.Status, how = resp.StatusCode, resp.Header.Get("Cache-Status")
		if err := json.NewDecoder(resp.Body).Decode(&got); got.Status == http.StatusOK && method == http.MethodGet {
			return err // only the origin's own answers have such a body
		}
		return nil
	}))
	return got, how
}
