package upstream

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror/deploydetect"
	"github.com/edgecache/edgecache/registry"
)

// secondAskShare divides the timeout into the time for which a 404 waits for other instances.
const secondAskShare = 20

// Track gives the origin, which must be a service, the tracker of its deploys. That outlasts a reload.
func (s *Source) Track(t *deploydetect.Tracker) { s.reads.service.tracker.Store(t) }

// observeLocked shows the tracker the present instances.
func (s *service) observeLocked() {
	if t, last := s.tracker.Load(), s.last.Load(); t != nil && last != nil {
		t.Observe(time.Now(), last.listed)
	}
}

// listedIn returns the instances that get requests, or would if they were healthy.
func (s *service) listedIn(rec *registry.Record) (listed []deploydetect.Instance) {
	for _, at := range s.selectedIn(rec, registry.HealthCritical) {
		if in := &rec.Instances[at]; s.baseOf(in) != nil {
			listed = append(listed, s.tracked(in))
		}
	}
	return listed
}

func (s *service) tracked(in *registry.Instance) deploydetect.Instance {
	return deploydetect.Instance{Key: in.ID + " " + s.baseOf(in).Host + " " + in.Version, Version: in.Version, Healthy: in.Health.Within(registry.HealthWarning)}
}

// asksForFile reports whether a request is for what pages refer to, such as a script or an image.
func asksForFile(req *request) bool {
	switch req.fields.Get("Sec-Fetch-Dest") {
	case "script", "style", "font", "image":
		return true
	case "document", "iframe":
		return false
	}
	return !slices.Contains([]string{"", ".html", ".htm", ".php", ".asp", ".aspx", ".jsp"}, strings.ToLower(path.Ext(req.url.Path)))
}

// readFile is a read from a service. During a deploy, a page of one version names files that the other
// version lacks. So the first 404 counts only if no instance of another cohort has the file.
func (s *servers) readFile(ctx context.Context, send outbound.SendTo) (*outbound.Reply, error) {
	var lacks atomic.Pointer[outbound.Server]
	noting := func(ctx context.Context, to *outbound.Server) (*outbound.Reply, error) {
		resp, err := send(ctx, to)
		if err == nil && resp.StatusCode == http.StatusNotFound {
			lacks.Store(to)
		}
		return resp, err
	}
	first, err := s.route(ctx).Read(ctx, 0, s.timeout, noting)
	if err != nil || first.StatusCode != http.StatusNotFound {
		return first, err
	}
	ctx, giveUp := context.WithCancel(ctx) // the caller ends it after the body
	limit := time.AfterFunc(s.service.timeout/secondAskShare, giveUp)
	defer limit.Stop()
	for asked := []*outbound.Server{lacks.Load()}; len(asked) < outbound.MostReached; asked = append(asked, lacks.Load()) {
		resp, err := s.list.Balance(s.service.unlike(asked, s.service.senderIn(ctx))).Read(ctx, 0, s.timeout, noting)
		if err != nil {
			break
		}
		if has := resp.StatusCode < http.StatusMultipleChoices || resp.StatusCode == http.StatusNotModified; has && limit.Stop() {
			first.Body().Close()
			return resp, nil
		}
		if resp.Body().Close(); resp.StatusCode != http.StatusNotFound {
			break
		}
	}
	return first, nil
}

// unlike returns the choice of one instance that may have other files than those that were asked. Filters
// still see all instances, or they would turn to a canary whose files are not for this sender.
func (s *service) unlike(asked []*outbound.Server, from *sender) outbound.Choice {
	known, tracker, chosen := s.last.Load(), s.tracker.Load(), false
	instanceOf := func(server *outbound.Server) (gone deploydetect.Instance) {
		if at := slices.Index(known.servers, server); at >= 0 {
			return s.tracked(&known.record.Instances[at])
		}
		return gone
	}
	return func(usable func(*outbound.Server) bool) ([]outbound.Candidate, error) {
		if chosen || tracker == nil { // a second call offers the servers that have failed
			return nil, nil
		}
		chosen = true
		found, err := s.candidates(known, from, usable)
		for _, server := range asked {
			now, lacking := time.Now(), instanceOf(server)
			found = slices.DeleteFunc(found, func(c outbound.Candidate) bool { return !tracker.MayDiffer(now, lacking, instanceOf(c.Server)) })
		}
		return found, err
	}
}
