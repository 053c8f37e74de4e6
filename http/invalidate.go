package http

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/confine"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const (
	invalidateTimeout = 2 * time.Second
	// allTimeout is the default with wait=all. It is longer than 4 s, because a
	// member that does not answer is fenced at most 4 s after a majority has confirmed.
	// It is shorter than 10 s, after which released clients give up.
	allTimeout = 6 * time.Second
	// leaseTimeout is longer than the longest gossip.lease.
	leaseTimeout = 5*time.Minute + allTimeout
	maxTimeout   = time.Minute // the longest time that a client may wait for a confirmation or a refresh
)

// invalidate answers POST /v1/invalidate.
func (s *Server) invalidate(c *call) error {
	b := selectorBody{Mode: registry.ModeVerify, anyKey: s.deps.Control.TakesAnyKey()}
	fields := b.fields()
	fields["mode"] = decodeMode(&b.Mode)
	fields["wait"] = decodeLevel(&b.Wait)
	selectors, err := s.selectors(c, &b, fields)
	if err != nil {
		return err
	}
	chosen := b.Wait != ""
	b.Wait = cmp.Or(b.Wait, registry.LevelQuorum) // only a majority makes an invalidation outlast this node
	wholeLease := b.Timeout == 0 && b.Wait == registry.LevelFleet
	if b.Timeout == 0 {
		b.Timeout = invalidateTimeout
		if b.Wait == registry.LevelAll || b.Wait == registry.LevelFleet {
			b.Timeout = allTimeout
		}
		if b.Wait != registry.LevelLocal {
			b.Timeout += s.travel()
		}
	}
	c.tell().Mode, c.tell().Wait = b.Mode.String(), string(b.Wait)
	inv := &registry.Invalidation{Mode: b.Mode, Selectors: selectors, At: time.Now().UnixMilli(), By: c.author()}
	// This limits how long the client waits for the disk and then for the
	// members. It does not depend on the request's connection, because an
	// invalidation must be applied as a whole once it has begun.
	wait, cancel := context.WithTimeout(s.base, b.Timeout)
	defer cancel()
	matched := s.matching(c, selectors)
	err = s.deps.Control.Invalidate(wait, inv)
	if err != nil && !errors.Is(err, registry.ErrNotDurable) {
		return err
	}
	c.tell().ID = inv.ID()
	s.logInvalidation(c, inv, err)
	if err != nil {
		remedy := "once the disk is well"
		if errors.Is(wait.Err(), context.DeadlineExceeded) {
			err = fmt.Errorf("the disk did not confirm it within %s: %w", b.Timeout, err)
			if b.Timeout < invalidateTimeout {
				remedy = "with a longer timeout"
			}
		}
		return notDurable(c, inv, err, remedy)
	}
	var confirmation registry.Confirmation
	if wholeLease {
		confirmation, err = s.awaitFleet(wait, inv)
	} else {
		confirmation, err = s.deps.Control.Await(wait, inv.ID(), b.Wait)
	}
	confirmation.Covered = b.covered
	if confirmation.Matched = matched; matched != nil && *matched == 0 {
		confirmation.Hint = s.hintAtNoMatch(c, &b)
	}
	if err == nil {
		return s.confirm(c, fasthttp.StatusOK, confirmation)
	}
	if !timedOut(err) {
		return err
	}
	c.ctx.Response.Header.Set(fasthttp.HeaderLocation, "/v1/invalidations/"+inv.ID())
	if !chosen { // a caller that has not asked for a wait does not expect 202, and would take it for success
		return problem.NoMajority.Because("invalidation %s is in force on this node, but no majority of the members has confirmed it within %s, "+
			"so it may be lost with this node; repeat it once `edgecache status` shows a majority", inv.ID(), b.Timeout)
	}
	return s.confirm(c, fasthttp.StatusAccepted, confirmation)
}

// travel is what a leaf adds to the default waits for members: a round trip each for the majority and
// for all, and one to spare. Clients allow 30 s for it.
func (s *Server) travel() time.Duration { return 3 * s.deps.Control.RoundTrip() }

// matching counts only for a caller who asks, because that may walk all entries, and who may
// read, because the count tells which names exist. It does not count for a part of a secret.
func (s *Server) matching(c *call, selectors []registry.Selector) *int {
	if slices.ContainsFunc(selectors, s.endsInSecret) {
		return nil
	}
	prefer, _ := c.Header("Prefer")
	if strings.Contains(prefer, "count") && c.token.Allows(auth.ScopeRead) {
		return new(s.deps.Control.Matching(selectors, c.reads()))
	}
	return nil
}

// awaitFleet waits for a majority until ctx ends, and then for as long as the lease is.
func (s *Server) awaitFleet(ctx context.Context, inv *registry.Invalidation) (registry.Confirmation, error) {
	if c, err := s.deps.Control.Await(ctx, inv.ID(), registry.LevelQuorum); err != nil {
		return c.WithoutLeaves(), err
	}
	ctx, cancel := context.WithTimeout(s.base, leaseTimeout)
	defer cancel()
	return s.deps.Control.Await(ctx, inv.ID(), registry.LevelFleet)
}

// logInvalidation logs an invalidation that was applied. It says whether it is
// on disk only if the node has one.
func (s *Server) logInvalidation(c *call, inv *registry.Invalidation, err error) {
	args := []any{"id", inv.ID(), "mode", inv.Mode.String(), "selectors", describe(inv.Selectors)}
	if s.deps.Durable {
		args = append(args, "durable", err == nil)
	}
	if err != nil {
		args = append(args, "err", err)
	}
	s.logChange(c, "invalidated", args...)
}

// notDurable returns the error for an invalidation that was applied, but is not
// on disk, or not yet.
func notDurable(c *call, inv *registry.Invalidation, err error, remedy string) error {
	c.ctx.Response.Header.Set(fasthttp.HeaderLocation, "/v1/invalidations/"+inv.ID())
	return fmt.Errorf("invalidation %s: %w; a restart may forget it: repeat it %s", inv.ID(), err, remedy)
}

// invalidation answers GET /v1/invalidations/{id}. The status is 202 until all
// members have confirmed.
func (s *Server) invalidation(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	confirmation, ok := s.deps.Control.Confirmation(c.name)
	if !ok {
		return problem.NotFound.Because("no invalidation %q is known here; a node keeps them for an hour", c.name)
	}
	status := fasthttp.StatusOK
	if len(confirmation.Pending) > 0 {
		status = fasthttp.StatusAccepted
	}
	return s.confirm(c, status, confirmation)
}

func (s *Server) confirm(c *call, status int, conf registry.Confirmation) error {
	conf.Confirmed, conf.Fenced, conf.Pending = orEmpty(conf.Confirmed), orEmpty(conf.Fenced), orEmpty(conf.Pending)
	if len(conf.Pending) > 0 || status == fasthttp.StatusAccepted {
		conf.Advice = conf.WithoutMajority()
	}
	return writeJSON(c, status, conf)
}

// selectors reads a body with selectors. It returns an error if the caller's
// token does not allow them.
func (s *Server) selectors(c *call, b *selectorBody, fields map[string]fieldDecoder) ([]registry.Selector, error) {
	if err := noParameters(c); err != nil {
		return nil, err
	}
	body, err := jsonBody(c)
	if err != nil {
		return nil, err
	}
	if err := decodeObject(body, "", fields); err != nil {
		return nil, err
	}
	b.serving = s.deps.Serving
	known := c.knownRegistries()
	mirrors := slices.DeleteFunc(s.mirrors(), func(name string) bool {
		return !c.token.MayChange(name) && !slices.Contains(known, name) || !c.reads().ReachKeys(name)
	})
	selectors, err := b.selectors(known, mirrors, func(name string) bool {
		// A token with registries or rules is refused all others below, whether they exist or not.
		return !c.token.MayChange(name) || !c.reads().Reach(name) || slices.Contains(s.deps.RegistryNames(), name)
	})
	if err != nil {
		return nil, err
	}
	c.tell().Selectors = audit.Selectors(selectors)
	if err := c.token.Reaches(selectors); err != nil {
		return nil, problem.Forbidden.Because("%v", err)
	}
	return s.confine(c.token, selectors)
}

// confine narrows selectors to the names that a token's rules allow, or returns the problem.
func (s *Server) confine(token *auth.Principal, selectors []registry.Selector) ([]registry.Selector, error) {
	selectors, err := confine.Registries{Names: s.deps.RegistryNames(), KindOf: s.reader.kindOf}.Selectors(selectors, token.Reads)
	if err != nil {
		return nil, problem.Forbidden.Because("token %s: %v", token.Name, err)
	}
	return selectors, nil
}

// timedOut reports whether err only means that the caller's time is up.
func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

func decodeMode(into *registry.Mode) fieldDecoder {
	return func(raw []byte, path string) (err error) {
		var text string
		if err := decodeString(&text)(raw, path); err != nil {
			return err
		}
		*into, err = registry.ParseMode(text)
		return err
	}
}

func decodeLevel(into *registry.Level) fieldDecoder {
	return func(raw []byte, path string) error {
		var text string
		if err := decodeString(&text)(raw, path); err != nil {
			return err
		}
		switch l := registry.Level(text); l {
		case "":
		case registry.LevelLocal, registry.LevelQuorum, registry.LevelAll, registry.LevelFleet:
			*into = l
		default:
			return fmt.Errorf("%q: local, quorum, all or fleet expected", text)
		}
		return nil
	}
}

// describe returns the first selectors as text, for the log.
func describe(selectors []registry.Selector) string {
	var text []string
	for i, s := range selectors {
		if i == 5 {
			text = append(text, fmt.Sprintf("and %d more", len(selectors)-i))
			break
		}
		in := ""
		if s.Key.Registry != "" {
			in = " in " + s.Key.Registry
		}
		if s.Host != "" {
			in = " of " + s.Host + in
		}
		switch {
		case s.Key.Name != "":
			text = append(text, "service "+mirror.Shown(s.Key.Name)+in)
		case s.Tag != "":
			text = append(text, "tag "+s.Tag+in)
		case s.Prefix != "":
			text = append(text, "prefix "+mirror.Shown(s.Prefix)+in)
		default:
			text = append(text, "all"+in)
		}
	}
	return strings.Join(text, ", ")
}

func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
