package server_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

func TestAPackageWithoutALifetimeFollowsTheOrigin(t *testing.T) {
	for profile, target := range map[string]string{
		"apt": "/pool/a_1_all.deb", "cargo": "/api/v1/crates/a/1/download", "go": "/a/@v/v1.0.0.zip", "maven": "/a/b/1/b-1.jar",
		"models": "/api/resolve-cache/models/a/b/0f/c", "npm": "/a/-/a-1.tgz", "nuget": "/a/1/a.1.nupkg", "pip": "/packages/a-1.whl",
	} {
		t.Run(profile, func(t *testing.T) {
			n, say := startSaying(t, withProfile(profile))
			for _, build := range []string{"1", "2"} {
				say(utterance{200, `Etag: "` + build + `"`, build})
				n.expectBody(build, "GET "+target)
			}
			say(utterance{status: 304})
			n.expectBody("2", "GET "+target)
			if got := n.lastCall().Header.Get("If-None-Match"); got != `"2"` {
				t.Errorf("the last call has the condition %q", got)
			}
			say(unavailable)
			n.expectBody("2", "GET "+target)
		})
	}
}

func TestTheTTLOfAnImmutableFileYieldsToTheOrigin(t *testing.T) {
	for _, row := range []struct {
		ttl  *time.Duration
		said string
		hit  bool
	}{
		{nil, "", true},
		{nil, "Cache-Control: no-cache", false},
		{new(time.Hour), "", true},
		{new(time.Hour), "Cache-Control: no-cache", false},
		{new(time.Duration(0)), "", false},
		{new(time.Duration(0)), forAnHour, true},
	} {
		n, say := startSaying(t, ruled(mirror.Rule{Path: "*.jar", Immutable: true, TTL: row.ttl}))
		say(utterance{200, row.said, "file"})
		n.expect(200, "GET /a.jar")
		if r := n.expect(200, "GET /a.jar"); r.hit() != row.hit {
			t.Errorf("ttl %v, %q: %s", row.ttl, row.said, r)
		}
	}
}

func TestTheOperatorsTTLSharesAnImmutableFileAmongAddresses(t *testing.T) {
	n, say := startSaying(t, behindBalancer, ruled(mirror.Rule{Path: "*.jar", Immutable: true, TTL: new(time.Hour)}))
	say(utterance{200, "", "file"})
	n.expect(200, "GET /a.jar", "X-Forwarded-For: 198.51.100.1")
	if r := n.expect(200, "GET /a.jar", "X-Forwarded-For: 198.51.100.2"); !r.hit() {
		t.Errorf("another address gets %s", r)
	}
}
