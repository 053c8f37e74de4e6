package demo

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// Only the tour changes this service.
	tourService = "checkout"
	tourPath    = "/v1/services/" + tourService

	stepLimit = 2 * time.Minute // a step fails if it takes longer; on a busy machine, the load test may take one
)

// A script is what a tour shows, and the registry that it needs for that.
type script struct {
	registry interface {
		Start() error // also after Stop, at the same address
		Stop()
		URL() string
	}
	fleet   *fleet            // what the registry has
	stock   *atomic.Int64     // what the shop's API has; nil: there is no shop
	wrong   *atomic.Bool      // the registry calls all instances of tourService dead
	files   map[string]string // what the configuration names, by name
	about   string            // completes "a registry, which …"
	config  string            // the sections of the configuration that are shown; %s is the registry's URL
	steps   []step
	suggest []string // commands to try afterwards, with {data} and {admin} for the ports
}

type step struct {
	title string
	show  func(*tour, context.Context) error
}

// A tour shows what the nodes do. Everything that it prints as an answer really
// came over HTTP. Each step checks that the answers show what the step is
// about.
type tour struct {
	script
	*cluster
	out      io.Writer // quotes control characters
	terminal io.Writer // the same without quoting
	bold     bool
	command  Command
	program  string
	http     *http.Client
}

// data and admin return the URLs of the first node's ports.
func (t *tour) data() string  { return dataURL(t.nodes[0]) }
func (t *tour) admin() string { return "http://" + t.nodes[0].Addrs().Admin }

func (t *tour) run(ctx context.Context) error {
	defer t.http.CloseIdleConnections()
	fmt.Fprintf(t.out, "Three nodes run in front of a made-up registry with %d services, which %s.\n", len(fleetServices), t.about)
	fmt.Fprintf(t.out, "All answers below are real, and all commands can be copied. The nodes' configuration:\n%s", indent(t.shared))
	if err := t.gather(ctx); err != nil {
		return fmt.Errorf("the nodes do not find each other: %w", err)
	}
	for i, step := range t.steps {
		title := fmt.Sprintf("%d. %s", i+1, step.title)
		if t.bold {
			title = "\x1b[1m" + title + "\x1b[0m"
		}
		fmt.Fprintf(t.terminal, "\n%s\n", title)
		limited, cancel := context.WithTimeout(ctx, stepLimit)
		err := step.show(t, limited)
		cancel()
		if err != nil {
			return fmt.Errorf("tour, step %d: %w", i+1, err)
		}
	}
	return nil
}

// gather waits until the nodes have formed a cluster and want lookups.
func (t *tour) gather(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	return t.poll(ctx, func() (bool, error) {
		for _, n := range t.nodes {
			alive := 0
			for _, m := range n.Members() {
				if m.State == "alive" && m.Synced {
					alive++
				}
			}
			if alive != len(t.nodes) {
				return false, nil
			}
		}
		return true, nil
	})
}

func (t *tour) farewell() {
	filled := strings.NewReplacer("edgecache ", t.program+" ", "{data}", t.data(), "{admin}", t.admin())
	fmt.Fprintf(t.out, "\nNodes and registry stay up until Ctrl-C, with a little traffic. Try:\n%s\nThe dashboard: %s/ui/\n",
		indent(filled.Replace(strings.Join(t.suggest, "\n"))), t.admin())
}

// say prints a remark of the tour itself.
func (t *tour) say(format string, args ...any) {
	fmt.Fprintf(t.out, "  # "+format+"\n", args...)
}

// poll calls look until it is done or ctx ends.
func (t *tour) poll(ctx context.Context, look func() (done bool, err error)) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		if done, err := look(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("did not happen in time: %w", ctx.Err())
		case <-tick.C:
		}
	}
}

// expect returns an error that describes the answer, unless ok is set.
func expect(ok bool, a reply, want string) error {
	if ok {
		return nil
	}
	return fmt.Errorf("%s expected, the answer was %d with Cache-Status %q", want, a.status, a.cacheStatus())
}

// A reply is what the node answered.
type reply struct {
	status int
	header http.Header
	body   string
}

func (a reply) cacheStatus() string { return a.header.Get("Cache-Status") }

func (a reply) has(word string) bool { return strings.Contains(a.cacheStatus(), word) }

// get asks the first node for a path.
func (t *tour) get(ctx context.Context, path string) (reply, error) {
	return t.fetch(ctx, t.data()+path)
}

// fetch gets a URL. Each header has the form "Name: value".
func (t *tour) fetch(ctx context.Context, url string, headers ...string) (reply, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return reply{}, err
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Set(name, value)
	}
	resp, err := t.http.Do(req)
	if err != nil {
		return reply{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return reply{resp.StatusCode, resp.Header, string(body)}, err
}
