package server_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

const grafanaID = "X-Grafana-Id: "

// A grafana signs the tokens of its users.
type grafana struct{ jose.SigningKey }

func newGrafana() grafana {
	return grafana{jose.SigningKey{Algorithm: jose.ES256, Key: must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}}
}

// id returns the header with a new token.
func (g grafana) id(user string) string { return g.idFor(user, time.Hour) }

func (g grafana) idFor(user string, life time.Duration) string {
	claims := fmt.Appendf(nil, `{"sub":%q,"exp":%d,"jti":%q}`, user, time.Now().Add(life).Unix(), rand.Text())
	return grafanaID + must(must(must(jose.NewSigner(g.SigningKey, nil)).Sign(claims)).CompactSerialize())
}

func withoutSignature(id string) string { return id[:strings.LastIndex(id, ".")] + ".made-up" }

func forGrafana(c *config) {
	c.mirror.Credentials, c.mirror.IdentityHeaders = mirror.CredentialsPrivate, []string{"x-grafana-id"}
}

func echoesID(w http.ResponseWriter, r *http.Request) {
	answers(grafanaID+r.Header.Get("X-Grafana-Id"), forAnHour)(w, r)
}

// Ann's token is the node's first, which does not yet show which of its two keys is Grafana's.
func TestOnlyTheSameUsersRenewedTokenGetsAnEntryInAnOutage(t *testing.T) {
	for _, login := range []string{annsLogin, "X-Grafana-Org-Id: 1"} {
		n, down := startFailing(t, echoesID, forGrafana)
		g, got := newGrafana(), map[string]string{}
		for _, user := range []string{"ann", "bob", ""} {
			got[user] = g.id(user)
			n.expect(200, "GET /q", login, got[user])
		}
		down.Store(true)
		for _, user := range []string{"ann", "bob"} {
			renewed := g.id(user)
			n.expectText(got[user], "GET /q", login, renewed)
			copiedSignature := renewed[:strings.LastIndex(renewed, ".")] + got[user][strings.LastIndex(got[user], "."):]
			for _, others := range [][]string{{login}, {renewed}, {login + "2", renewed}, {login, renewed, renewed}, {login, g.id("eve")}, {login, g.id("")},
				{login, newGrafana().id(user)}, {login, copiedSignature}, {login, withoutSignature(renewed)}, {login, g.idFor(user, -time.Hour)}} {
				n.expect(503, "GET /q", others...)
			}
		}
	}
}

func TestAForgerNeitherWithdrawsNorReplacesAUsersEntry(t *testing.T) {
	for _, status := range []int{200, 401, 404} {
		g, forger := newGrafana(), newGrafana()
		ids := map[string]string{"ann": g.id("ann"), "bob": g.id("bob")}
		n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
			if id := grafanaID + r.Header.Get("X-Grafana-Id"); id != ids["ann"] && id != ids["bob"] {
				w.WriteHeader(status)
			}
			echoesID(w, r)
		}, forGrafana)
		for user, id := range ids {
			n.expect(200, "GET /q", id)
			for _, forged := range []string{forger.id(user), withoutSignature(id), g.idFor(user, -time.Hour)} {
				n.expect(status, "GET /q", forged)
			}
		}
		down.Store(true)
		for user, id := range ids {
			n.expectText(id, "GET /q", g.id(user))
		}
	}
}

func TestAWorkingOriginJudgesEachNewToken(t *testing.T) {
	var refuses atomic.Bool
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if refuses.Load() {
			w.WriteHeader(http.StatusForbidden)
		}
		echoesID(w, r)
	}, forGrafana)
	g := newGrafana()
	for _, id := range []string{g.id("ann"), g.id("ann"), g.id("ann")} {
		for _, hit := range []bool{false, true} {
			if r := n.expectText(id, "GET /q", id); r.hit() != hit {
				t.Errorf("want a hit: %t, got %s", hit, r)
			}
		}
	}
	refuses.Store(true)
	n.expect(504, "GET /q", g.id("ann"), "Cache-Control: only-if-cached")
	n.expect(403, "GET /q", g.id("ann"))
	down.Store(true)
	testkit.Until(t, "the refusal ends the user's entries", func() bool { return n.ask("GET /q", g.id("ann")).StatusCode == 503 })
}

func TestTheClaimsSufficeIfTheOriginChecksNoSignature(t *testing.T) {
	n, down := startFailing(t, echoesID, forGrafana)
	g := newGrafana()
	n.expect(200, "GET /q", withoutSignature(g.id("ann")))
	down.Store(true)
	n.expect(200, "GET /q", withoutSignature(g.id("ann")))
	n.expect(503, "GET /q", withoutSignature(g.id("bob")))
}

func TestOtherTokensHaveTheirOwnEntries(t *testing.T) {
	withSecret := grafana{jose.SigningKey{Algorithm: jose.HS256, Key: make([]byte, 32)}}
	for g, changes := range map[*grafana][]func(*config){new(newGrafana()): nil, &withSecret: {forGrafana}} {
		n, down := startFailing(t, echoesID, changes...)
		id := g.id("ann")
		n.expect(200, "GET /q", id)
		down.Store(true)
		n.expect(200, "GET /q", id)
		n.expect(503, "GET /q", g.id("ann"))
	}
}
