package server_test

import (
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestA401ReachesAllEntriesOfItsCredential(t *testing.T) {
	ann, bob, good := bearer("ann"), bearer("bob"), utterance{200, forAnHour, "good"}
	for _, credentials := range []string{mirror.CredentialsPrivate, mirror.CredentialsSeparate} {
		for _, challenge := range []string{"", "Www-Authenticate: Basic"} { // the second is stored
			n, say := startSaying(t, forPackages, func(c *config) { c.mirror.Credentials = credentials })
			say(good)
			for _, request := range []string{"GET /a.tgz", "GET /b.tgz", "GET /c.tgz"} {
				n.expect(200, request, ann)
				n.expect(200, request, bob)
			}
			say(utterance{401, challenge, "no"})
			n.expect(401, "GET /list", ann)
			n.expect(401, "GET /a.tgz", ann)
			n.expect(200, "GET /a.tgz", bob)

			say(unavailable)
			n.expect(503, "GET /b.tgz", ann)
			n.expect(504, "GET /b.tgz", ann, "Cache-Control: only-if-cached")

			say(good)
			n.expect(200, "GET /c.tgz", ann)
			if r := n.ask("GET /c.tgz", ann); !r.hit() {
				t.Errorf("after the origin has accepted the credential again: %s", r)
			}
			say(unavailable)
			n.expect(503, "GET /b.tgz", ann)
			n.expect(200, "GET /b.tgz", bob)
		}
	}
}

func TestARegistrysChallengeRevokesNothing(t *testing.T) {
	n, say := startSaying(t, forPackages, func(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate })
	say(utterance{200, forAnHour, "good"})
	n.expect(200, "GET /a.tgz", bearer("ann"))
	say(utterance{401, `Www-Authenticate: Bearer realm="https://auth.example/token",scope="repository:b:pull"`, "no"})
	n.expect(401, "GET /v2/b/tags/list", bearer("ann"))
	if r := n.ask("GET /a.tgz", bearer("ann")); !r.hit() {
		t.Errorf("got %s", r)
	}
	say(utterance{401, `Www-Authenticate: Bearer realm="https://api.example",error="invalid_token"`, "no"})
	n.expect(401, "GET /b", bearer("ann"))
	n.expect(401, "GET /a.tgz", bearer("ann"))
}

func TestA401ForALackOfScopeConcernsOnlyItsURL(t *testing.T) {
	for _, refused := range []string{"GET /admin", "POST /admin"} {
		n, say := startSaying(t, withProfile("api"))
		say(utterance{200, "Cache-Control: private, max-age=0", "good"})
		n.expect(200, "GET /orders", bearer("ann"))
		n.expect(200, "GET /admin", bearer("ann"))
		say(utterance{401, `Www-Authenticate: Bearer realm="api", error="insufficient_scope"`, "no"})
		n.expect(401, refused, bearer("ann"))
		say(unavailable)
		n.expectBody("good", "GET /orders", bearer("ann"))
		if r := n.ask("GET /admin", bearer("ann")); refused == "GET /admin" && r.body == "good" {
			t.Errorf("the refused URL gets %s", r)
		}
	}
}
