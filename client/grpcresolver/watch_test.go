package grpcresolver_test

import (
	"io"
	"net/http"
	"testing"

	"google.golang.org/grpc/resolver"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAServiceHasNoAddressesOnlyIfANodeSaysSo(t *testing.T) {
	t.Parallel()
	n := startFake(t, problem(502, "registry-failed", "consul is down"))
	l, r := resolve(t, at(n), "edgecache:///web")
	defer r.Close()
	l.sees(t, "unknown", "consul is down")
	n.answers(web(0, one))
	l.sees(t, "10.0.0.1:1", "")
	for _, step := range []struct {
		answer    answer
		addresses string
		why       string
	}{
		{web(0), "none", "web has no instances that are healthy and that the target selects"},
		{web(0, one, two), "10.0.0.1:1 10.0.0.2:2", ""},
		{problem(404, "not-found", "no registry has web"), "none", "no registry has web"},
		{web(0, two), "10.0.0.2:2", ""},
		{web(0, `{"id":"x","address":"10.0.0.3"}`), "none", "none of the 1 instances of web has an address with a port"},
	} {
		n.answers(step.answer)
		l.sees(t, step.addresses, step.why)
	}
}

func TestAFailureLeavesTheAddressesAsTheyAre(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]answer{
		"the registry is down":    problem(502, "registry-failed", "down"),
		"the registry is removed": problem(404, "no-such-registry", "gone"),
		"the token has ended":     problem(401, "unauthenticated", "token"),
		"somebody else answers":   {http.StatusNotFound, "<html>"},
		"half an answer":          {http.StatusOK, `{"name":"web","instances":[`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startFake(t, web(0, one))
			l, r := resolve(t, at(n), "edgecache:///web")
			defer r.Close()
			l.sees(t, "10.0.0.1:1", "")
			before := len(n.requests())
			n.answers(failure)
			testkit.Eventually(t, "further requests", func() error {
				if len(n.requests()) < before+2 {
					return errNotYet
				}
				return nil
			})
			l.sees(t, "10.0.0.1:1", "")
			n.answers(web(0, two))
			l.sees(t, "10.0.0.2:2", "")
		})
	}
}

func TestANodeThatKnowsLessDoesNotBringOldInstancesBack(t *testing.T) {
	t.Parallel()
	const minute = 60_000
	fresh, old := startFake(t, web(0, two)), startFake(t, web(minute, one))
	l, r := resolve(t, at(fresh, old), "edgecache:///web")
	defer r.Close()
	l.sees(t, "10.0.0.2:2", "")
	fresh.CloseClientConnections()
	fresh.Close()
	testkit.Eventually(t, "the other node is asked twice", func() error {
		if len(old.requests()) < 2 {
			return errNotYet
		}
		return nil
	})
	l.sees(t, "10.0.0.2:2", "")
	old.answers(web(0, one, two))
	l.sees(t, "10.0.0.1:1 10.0.0.2:2", "")
}

func TestALostConnectionMakesTheNodeAskTheRegistry(t *testing.T) {
	t.Parallel()
	n := startFake(t, web(0, one))
	l, r := resolve(t, at(n), "edgecache:///web")
	defer r.Close()
	l.sees(t, "10.0.0.1:1", "")
	for range 100 {
		r.ResolveNow(resolver.ResolveNowOptions{})
	}
	testkit.Eventually(t, "a lookup with an age", func() error {
		for _, asked := range n.requests() {
			if asked.URL.Query().Get("max_age") == "5s" {
				return nil
			}
		}
		return errNotYet
	})
	if got := len(n.requests()); got > 3 {
		t.Errorf("%d requests for 100 lost connections", got)
	}
}

// A node that has no room for those who wait, or that is shutting down, answers
// other lookups.
func TestANodeThatLetsNobodyWaitIsNotFlooded(t *testing.T) {
	t.Parallel()
	nodes := []*fakeNode{startFake(t, web(0, one)), startFake(t, web(0, one))}
	for _, n := range nodes {
		n.full = true
	}
	l, r := resolve(t, at(nodes...), "edgecache:///web")
	l.sees(t, "10.0.0.1:1", "")
	defer r.Close()
	const others = 1000
	for range others {
		res, err := nodes[0].Client().Get(nodes[0].URL)
		if err == nil {
			_, err = io.Copy(io.Discard, res.Body) // so that the connection is used again
			res.Body.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if got := len(nodes[0].requests()) - others; got > others/5 {
		t.Errorf("%d requests in the time of %d others, want pauses between them", got, others)
	}
}
