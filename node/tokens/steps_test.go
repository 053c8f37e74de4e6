package tokens

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/registry"
)

func TestRotationsReachMembersThatAreAwayNewOrRebuilt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b", "c")
		old := "first"
		for range 2 {
			c.stop("c")
			report := c.at("a").do(registry.TokenRotate, "leaf")
			next := report.Token
			if again := c.at("b").do(registry.TokenRotate, "leaf"); report.Done || again.Token != next || again.State != registry.TokenRotating {
				t.Fatalf("%+v, and then %+v", report, again)
			}
			c.start("c", c.at("c").file, usual)
			c.accept(map[string]bool{old: true, next: true})
			if got, _ := c.at("c").Successor(old); got != next {
				t.Errorf("a leaf would get %q, want %q", got, next)
			}
			if status := c.at("c").do("", "leaf"); status.Token != "" || status.SHA256 != hashOf(next) || !status.Done {
				t.Errorf("the status is %+v", status)
			}
			c.stop("b")
			if report = c.at("c").do(registry.TokenFinish, "leaf"); report.SHA256 != hashOf(next) || !slices.Contains(report.Former, hashOf(old)) {
				t.Errorf("the end is reported as %+v", report)
			}
			c.start("b", c.at("b").file, usual)
			c.stop("a")
			c.start("a", filepath.Join(t.TempDir(), "empty"), usual)
			c.accept(map[string]bool{"first": false, old: false, next: true, "reads": true})
			for _, name := range []string{"a", "b", "c"} {
				if text, _ := os.ReadFile(c.at(name).file); strings.Contains(string(text), next) || strings.Contains(string(text), hashOf("first")) {
					t.Errorf("the disk of %s has %s", name, text)
				}
			}
			if err := c.at("a").Ended(old); !strings.Contains(fmt.Sprint(err), "replaced by a rotation") || c.at("a").Ended(next) != nil {
				t.Errorf("a leaf with the old token is told %v", err)
			}
			old = next
		}
		c.start("d", filepath.Join(t.TempDir(), "empty"), append([]Token{token(HTTP, "leaf", old)}, usual[1:]...))
		if got := c.at("d").Finding(0); got != "" {
			t.Errorf("a member whose file has the successor %s", got)
		}
		next := c.at("d").do(registry.TokenRotate, "leaf").Token
		c.accept(map[string]bool{old: true, next: true})
		c.at("a").do(registry.TokenRevoke, "leaf")
		c.accept(map[string]bool{old: false, next: false, "reads": true})
	})
}

func TestAMemberThatMayHaveMissedTheEndOfARotationHandsOutNoSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		c.at("a").do(registry.TokenRotate, "leaf")
		c.stop("b")
		c.at("a").do(registry.TokenFinish, "leaf")
		c.stop("a")
		c.start("b", c.at("b").file, usual)
		if got, _ := c.at("b").Successor("first"); got != "" {
			t.Error("the revoked token fetches its successor")
		}
	})
}

func TestARevocationEndsATokenThatOnlyAnotherMemberHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		c.start("b", filepath.Join(t.TempDir(), "empty"), append(slices.Clone(usual), token(Admin, "ci", "leaked")))
		if report := c.at("a").do(registry.TokenRevoke, "ci"); report.State != registry.TokenRevoked || !report.Done {
			t.Errorf("%+v", report)
		}
		pass(lookEvery)
		c.accept(map[string]bool{"leaked": false, "rules": true})
		if got := c.at("a").Finding('b'); got != "" {
			t.Errorf("b still %s", got)
		}
	})
}

func TestStepsThatWouldDoHarmAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newCluster(t, "a").at("a")
		rotate := func(to string) registry.TokenStep { return registry.TokenStep{Action: registry.TokenRotate, Token: to} }
		a.refuses("laef", rotate(""), "it has [admin, client, leaf]")
		a.refuses("leaf", rotate("short"), "32 to 128 characters")
		a.refuses("leaf", rotate(a.do(registry.TokenRotate, "admin").Token), "a new one expected")
		a.refuses("admin", registry.TokenStep{Action: registry.TokenRevoke}, "no token with the scope admin would be left")
		a.do(registry.TokenRevoke, "client")
		a.refuses("client", rotate(""), "is revoked")
	})
}

func (m *member) stores(secret string) bool {
	text, _ := os.ReadFile(m.file)
	return strings.Contains(string(text), secret)
}

func TestOnlyASuccessorForLeavesReachesDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		admin, leaf := c.at("a").do(registry.TokenRotate, "admin").Token, c.at("a").do(registry.TokenRotate, "leaf").Token
		if again := c.at("b").do(registry.TokenRotate, "admin").Token; again != admin {
			t.Errorf("another member repeats the step with %q, want %q", again, admin)
		}
		for _, m := range []*member{c.at("a"), c.at("b")} {
			if m.stores(admin) || !m.stores(leaf) {
				t.Errorf("%s stores the successor for admins: %t, for leaves: %t", m.name, m.stores(admin), m.stores(leaf))
			}
			c.stop(m.name)
		}
		c.start("a", c.at("a").file, usual)
		c.accept(map[string]bool{"rules": true, admin: true})
		a := c.at("a")
		if !a.do("", "admin").Forgotten || a.do(registry.TokenRotate, "leaf").Token != leaf {
			t.Error("a restart must lose the successor for admins, and only that")
		}
		a.refuses("admin", registry.TokenStep{Action: registry.TokenRotate}, "--to FILE")
		if report, err := a.Do(t.Context(), "admin", registry.TokenStep{Action: registry.TokenRotate, Token: admin}); report.Token != admin || report.Forgotten {
			t.Errorf("with the successor given again: %+v, %v", report, err)
		}
		a.do(registry.TokenFinish, "admin")
		c.accept(map[string]bool{"rules": false, admin: true})
	})
}

func TestAStartAndAReloadEraseSuccessorsThatNoLeafNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		a := c.at("a")
		admin, leaf := a.do(registry.TokenRotate, "admin").Token, a.do(registry.TokenRotate, "leaf").Token
		c.stop("a")
		released, _ := json.Marshal(a.now.Load().record) // as release 0.4 writes it
		if err := os.WriteFile(a.file, released, 0o600); err != nil {
			t.Fatal(err)
		}
		if c.start("a", a.file, usual); a.stores(admin) || !a.stores(leaf) {
			t.Error("a start must erase the successor for admins, and only that")
		}
		if c.at("a").Configure(usual[1:]); a.stores(leaf) {
			t.Error("the successor of a removed token stays")
		}
	})
}

func TestASuccessorThatAMemberOfRelease09SendsApartIsLearned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sender, receiver := newCluster(t, "a").at("a"), newCluster(t, "b").at("b")
		next := sender.do(registry.TokenRotate, "admin").Token
		s := sender.now.Load()
		call := message{Record: sender.withhold(s.record, s.configured), Volatile: s.record}
		receiver.Answer(1, call.encode())
		if again := receiver.do(registry.TokenRotate, "admin").Token; again != next {
			t.Errorf("the receiver repeats the step with %q, want %q", again, next)
		}
	})
}
