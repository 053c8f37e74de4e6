package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
)

// askOrigin asks for the head of a mirror's base URL. Few APIs have anything there, so
// every status counts as an answer, except those of a gateway without a server behind it.
// A refusal of the node's credential is [errBaseRefused], unless the running node reports one too.
func (p *patient) askOrigin(ctx context.Context, name string, origin *upstream.Source) error {
	sent := time.Now()
	resp, err := outbound.Responded(origin.Pass(ctx, mirror.Passed{Method: http.MethodHead, Target: "/"}))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if date, ok := mirror.ParseDate(resp.Header.Get("Date")); ok && resp.Header["Age"] == nil {
		p.dates.Note(name, sent, time.Now(), date)
	}
	if resp.StatusCode >= http.StatusBadGateway && resp.StatusCode <= http.StatusGatewayTimeout {
		return fault.Mark(fault.ServerError, fmt.Errorf("the origin answers with status %d", resp.StatusCode))
	}
	refusal := origin.Refusal()
	isOwn := func(f fault.Fault) bool { return f.Cause == fault.Credential }
	if refusal == nil || slices.ContainsFunc(p.faults(name, fault.RegistryRefuses), isOwn) {
		return refusal
	}
	return errBaseRefused
}

// errBaseRefused proves no fault, because many APIs refuse every credential at their base URL.
var errBaseRefused = errors.New("the origin answers 401 at its base URL; the credential may be wrong, but many APIs answer so to a valid one too")

// noteBaseRefused says how to find out what doctor cannot know.
func noteBaseRefused(n *doctor.Notes, name string) {
	n.Doubt("ask the mirror for a URL that the API has; if that gets 401 too, correct token_file or headers", "%s: %v", name, errBaseRefused)
}

// askOriginsOfLeaf asks the addresses to which a leaf sends the requests that pass.
func (p *patient) askOriginsOfLeaf(ctx context.Context, n *doctor.Notes) {
	var asking sync.WaitGroup
	defer asking.Wait()
	for key, o := range p.cfg.MirrorPorts {
		if o.Address == "" || o.Service != nil { // only the running leaf knows instances, and it reports their faults
			continue
		}
		asking.Go(func() {
			origin, err := upstream.New(*o)
			if err == nil {
				defer origin.Close()
				err = p.askOrigin(ctx, o.Name, origin)
			}
			if errors.Is(err, errBaseRefused) {
				noteBaseRefused(n, o.Name)
			} else if err != nil {
				mend := mendServer(fault.Server{Noun: "origin", Address: key + ".address", Section: key}, err, true)
				n.Wrong(mend, "%s: writes and requests that bypass the cache would fail: %s", o.Name, cli.Reason(o.Name, err.Error()))
			}
		})
	}
}

// FewReads are too few to say what most requests do.
const FewReads = 20

// lookAtMirrors finds out whether the mirrors of the running node store what clients ask for.
func (p *patient) lookAtMirrors(ctx context.Context, g *cli.Globals, n *doctor.Notes) {
	if p.running == nil || len(p.running.Mirrors) == 0 {
		return
	}
	where := ""
	if p.running.Parent != nil {
		where = "on the members, "
	}
	for _, m := range p.running.Mirrors {
		key := "registries." + m.Name
		if missing := strings.Join(m.MissingVary, ", "); missing != "" {
			n.Doubt(fmt.Sprintf("%sadd %s to %s.vary", where, missing, key), "%s: responses vary by %s, so requests with such a header are not cached", m.Name, missing)
		}
		if changing := strings.Join(m.ChangingHeaders, ", "); changing != "" {
			n.Doubt(fmt.Sprintf("if responses do not depend on it, %sadd %s to %s.forward", where, changing, key),
				"%s: each request has a new %s, so none is ever a hit", m.Name, changing)
		}
		all, why := reads(&m), report.PassReasons(&m)
		why = slices.DeleteFunc(why, func(reason string) bool { return reason == "rule" }) // that is on purpose
		if passed := m.Requests["pass"] - min(m.Passed["rule"], m.Requests["pass"]); all >= FewReads && passed > all/2 && len(why) > 0 {
			because, mend := explainPass(why[0])
			mend = cmp.Or(remedyFor(g, ctx, m.Name, why[0]), mend)
			n.Doubt(mend, "%s: %d of %d reads bypassed the cache, and would fail in an outage; mostly because %s", m.Name, passed, all, because)
		}
		n.Saw("%s %s", m.Name, report.Reach(&m))
	}
}

// reads returns how many requests of a mirror could have been answered from the cache.
func reads(m *registry.MirrorStatus) uint64 {
	r := m.Requests
	return r["hit"] + r["stale"] + r["revalidated"] + r["miss"] + r["pass"]
}

// explainPass returns what a reason means, and what is left to do if no setting is known to help.
func explainPass(reason string) (because, mend string) {
	const see = `see "Why a read bypasses the cache" in docs/connect/http.md`
	switch reason {
	case "credentials":
		return "they have Authorization, Cookie or a header that is named like a secret", "no credential has been seen to come again, or its responses may not be cached; " + see
	case "vary":
		return "the responses have Vary: *", "have the origin name the headers in Vary"
	case "private":
		return "the responses have private, no-store or a session cookie", see
	case "size":
		return "the responses are too large", see
	}
	return "of the reason " + reason, see
}

// remedyFor returns what the node's forecast advises against a cause, or "". Only that knows whether a setting would help.
func remedyFor(g *cli.Globals, ctx context.Context, source, cause string) (remedy string) {
	_ = g.Ask(func(c *client.Client) error { // the check of the coverage reports a failure
		list, err := c.Coverage(ctx)
		for _, of := range list {
			for _, group := range of.Groups {
				if of.Registry == source && group.Cause == cause {
					remedy = group.Remedy
				}
			}
		}
		return err
	})
	return remedy
}
