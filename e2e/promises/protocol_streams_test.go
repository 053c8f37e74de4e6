//go:build linux

package promises_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/client"
)

// viewOf reads what a stream has last told. That has no age, but it must follow
// the registry like any other answer.
func viewOf(protocol string) func(*node, []string) ([]answer, error) {
	return func(n *node, _ []string) (answers []answer, err error) {
		n.mu.Lock()
		defer n.mu.Unlock()
		for name, s := range n.views[protocol] {
			a := n.absent(span{now(), now()}, name)
			a.got, a.relayed = s, true
			answers = append(answers, a)
		}
		return answers, errors.New("the stream has not told it")
	}
}

// told puts what a stream has sent into the view and into the history.
func (n *node) told(protocol string, a answer) {
	a.relayed = true
	n.heard(protocol, a)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.views[protocol] == nil {
		n.views[protocol] = map[string]stamp{}
	}
	n.views[protocol][a.asked.name] = a.got
	if a.asked.name == n.followed {
		n.newest[protocol] = max(n.newest[protocol], a.got.version)
	}
}

// changed returns what a stream says of a service. Streams have no documents, so
// for those it does what a client would do, and looks the name up.
func (n *node) changed(s *client.Service) (answer, error) {
	if n.documents() {
		return readLookup(n, s.Name)
	}
	a, err := n.answerIn(span{now(), now()}, s.Name, []byte(text(s)))
	// An event may have waited in the stream, so it does not count as fresh now.
	a.age, a.claim = s.Freshness.Age, stale
	return a, err
}

func (n *node) clientOptions() client.Options {
	return client.Options{Address: n.data, Token: n.token}
}

// watched returns the names that a stream of many names must tell.
func (n *node) watched() []string {
	all := slices.Concat(names, n.run.odd())
	if !slices.Contains(all, n.followed) {
		all = append(all, n.followed)
	}
	return all
}

func followWatch(n *node) {
	c, err := client.New(n.clientOptions())
	if err != nil {
		n.run.t.Error(err)
		return
	}
	defer c.Close()
	prefix := "n"
	for e, err := range c.Watch(n.ctx, client.WatchQuery{Services: n.watched(), Prefix: &prefix, Query: client.Query{Kind: n.run.driver.kind}}) {
		if err != nil {
			return
		}
		n.run.inspect(n.name+"'s watch", []byte(text(e)), true)
		switch {
		case e.Kind == client.Upsert:
			a, err := n.changed(e.Service)
			if err != nil && n.documents() {
				return // the next watch tells it again
			} else if err == nil {
				n.told("watch", a)
			}
		case n.visits() && (e.Kind == client.Delete || e.Kind == client.Unavailable): // the latter is a filter's refusal
			n.told("watch", n.absent(span{now(), now()}, e.Name))
		case e.Kind == client.Delete:
			if a := n.absent(span{now(), now()}, e.Name); !n.documents() { // a document has no instances that a watch could select
				a.claim = stale
				n.told("watch", a)
			}
		}
	}
}

func followLookup(n *node) {
	n.block("blocking", "Edgecache-Index", func(wait string) ([]answer, *response, error) {
		return alone(n.one(n.lookup()+wait, n.followed))
	})
}

func followConsul(n *node) {
	n.block("consul-blocking", "X-Consul-Index", func(wait string) ([]answer, *response, error) {
		return alone(n.health("?stale"+wait, n.followed))
	})
}

func alone(a answer, res *response, err error) ([]answer, *response, error) {
	return []answer{a}, res, err
}

// block waits for changes, for longer than any may take.
func (n *node) block(protocol, indexHeader string, ask func(wait string) ([]answer, *response, error)) {
	for wait := ""; ; {
		answers, res, err := ask(wait)
		if err != nil || res.status != http.StatusOK {
			return
		}
		for _, a := range answers {
			n.told(protocol, a)
		}
		wait = "&wait=2m&index=" + res.header.Get(indexHeader)
	}
}

// followResolver runs the resolver for gRPC. That is a module of its own, so it runs
// in a program that prints a line for each change.
func followResolver(n *node) {
	cmd := exec.CommandContext(n.ctx, n.run.lab.resolver, n.data, n.followed)
	cmd.Env = []string{"EDGECACHE_TOKEN=" + n.token}
	_, err := cmd.StdinPipe() // the program ends with its input, also if this process is killed
	out, failed := cmd.StdoutPipe()
	if err = errors.Join(err, failed, cmd.Start()); err != nil {
		if n.ctx.Err() == nil {
			n.run.t.Error(err)
		}
		return
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		name, addresses, _ := strings.Cut(lines.Text(), " ")
		if a, err := n.answerIn(span{now(), now()}, name, []byte(addresses)); err == nil {
			a.claim = stale
			n.told("grpc", a)
		}
	}
	if err := cmd.Wait(); n.ctx.Err() == nil {
		n.run.t.Errorf("the resolver has ended: %v", err)
	}
}

// openNear gives the node a near cache, and returns what closes it.
func openNear[T any](n *node) func() {
	near, err := client.OpenNear[T](n.data, client.NearOptions{Registry: "r", Client: n.clientOptions()})
	n.run.must(err)
	n.near = func(ctx context.Context, name string) ([]byte, client.Freshness, error) {
		v, f, err := near.Get(ctx, name)
		return fmt.Append(nil, v), f, err
	}
	return near.Close
}
