package main

import (
	"context"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

var demoAnywhere = []string{"demo", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0"}

func wantShown(t *testing.T, tour string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(tour, want) {
			t.Errorf("the tour does not show %q:\n%s", want, tour)
		}
	}
}

// signsOfSlowness matches what the load test adds to its report on a slow machine, as under the race
// detector: the tables of failed and stale answers, and the notes after its last line, which is $1.
var signsOfSlowness = regexp.MustCompile(`(?m)^  (?:FAILED|STALE) +KIND .*\n(?:.+\n)+\n|^(  99% by time.*\n)(?:.+\n)+`)

// Each step checks its own answers, and reports on stderr if they are wrong.
func TestTheDemoShowsTheWholeProductInTwoScreensAndStaysUp(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out, errs := &cancelAt{text: "/ui/", cancel: cancel}, &testkit.Buffer{}
	if code := run(ctx, demoAnywhere, out, errs); code != 0 || strings.Contains(errs.String(), "edgecache:") {
		t.Fatalf("demo = %d: %s\n%s", code, errs, out)
	}
	tour := out.String()
	wantShown(t, tour, `{"name":"lamp","stock":12}`, `{"name":"lamp","stock":11}`, "demo-3  alive", "builtin:json-over-http", "Edgecache-Zone: eu-1b", "confirmed by 3 of 3 members", "detail=frozen", "disk", "--fail 'failed>1%'", "99% by time", "until Ctrl-C")
	if !regexp.MustCompile(`\nThe dashboard: http://127\.0\.0\.1:\d+/ui/\n$`).MatchString(tour) {
		t.Errorf("the tour does not end with the dashboard's address:\n%s", tour)
	}
	if lines := strings.Count(signsOfSlowness.ReplaceAllString(tour, "$1"), "\n"); lines > 100 {
		t.Errorf("the tour has %d lines, more than two screens:\n%s", lines, tour)
	}
}

func TestTheDetailedDemoShowsWhatItClaims(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	var out, errs testkit.Buffer
	if code := run(t.Context(), append(demoAnywhere, "--detail", "--exit"), &out, &errs); code != 0 {
		t.Fatalf("demo --detail --exit = %d: %s\n%s", code, &errs, &out)
	}
	wantShown(t, out.String(), "fwd=miss", "; hit; ", "+checkout-", "of 3 members", "# it waits for a majority",
		"stale-if-error", "curl -si http://127.0.0.1:", " get checkout", "Age: ", "X-Consul-LastContact: ",
		"dig +short checkout.service.consul SRV @127.0.0.1", ".addr.dc1.consul.", `[{"targets":["10.`)
}

func TestTheDemoKeepsToAPortThatItWasGiven(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	var out, errs testkit.Buffer
	address := taken.Addr().String()
	code := run(t.Context(), []string{"demo", "--exit", "--listen", address, "--admin", "127.0.0.1:0"}, &out, &errs)
	if code != 1 || !strings.Contains(errs.String(), address) {
		t.Errorf("demo on a taken port = %d, %q", code, &errs)
	}
}

func TestTheDemoNamesTheFlagOfAWrongAddress(t *testing.T) {
	t.Parallel()
	var errs testkit.Buffer
	if code := run(t.Context(), []string{"demo", "--listen", "8400"}, &errs, &errs); code != cli.ExitUsage || !strings.Contains(errs.String(), "--listen 8400: host:port expected") {
		t.Errorf("demo --listen 8400 = %d, %q", code, &errs)
	}
}
