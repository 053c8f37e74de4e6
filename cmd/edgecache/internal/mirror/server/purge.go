package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// purges reports whether a request is meant for the cache. An application that got its own BAN would answer 200, as
// to any method. The origin of any other mirror may be a Varnish, and a handler may mean one.
func (c *conn) purges() bool {
	if c.request.method == mirror.MethodPurge {
		return true
	}
	ofApplication := c.setup.Website || len(c.setup.PurgeFrom) > 0
	return ofApplication && c.inner == nil && mirror.IsPurge(c.request.method)
}

// purgeByAddress answers a PURGE without a token. An application sends one for each edit, and often for the
// whole site, so the entries stay for an outage. That of a deleted page goes when the origin says 404.
func (c *conn) purgeByAddress() {
	c.guarded, c.handler, c.counted.Writes = false, nil, true
	_, err := c.guest.Enter("", "", c.route.host, false)
	sender := c.purgeSender()
	switch {
	case err != nil:
	case !c.setup.TakesPurgesFrom(sender):
		err = refuse(http.StatusUnauthorized, "PURGE needs a token with the scope invalidate, or a sender that the mirror has in purge_from")
	case c.route.refusal != nil:
		err = c.route.refusal
	default:
		err = c.purgeWidely(sender)
	}
	if err == nil {
		return
	}
	why := c.explain(err)
	c.server.noteRefusedPurge(sender, why.text)
	if c.route.refusal != nil {
		for _, s := range *c.port.mirrors.Load() {
			s.NoteStrayPurge(sender, c.route.refusal.text)
		}
	}
	c.audit(why.status)
	c.fail(why)
}

// purgeWidely answers the purge of a listed sender. Its mode erases no copy, so in doubt it covers more.
func (c *conn) purgeWidely(sender netip.Addr) error {
	p, err := c.readPurge()
	if err != nil {
		return err
	}
	if p.Doubt == "" {
		return c.purge(registry.ModeVerify, p.Named, "")
	}
	path, _, _ := strings.Cut(p.Wide.Prefix, "?") // the query may have a secret
	note := fmt.Sprintf("was widened to /%.100s*, because %s", path, p.Doubt)
	c.server.noteWidenedPurge(sender, note)
	return c.purge(registry.ModeVerify, append(p.Named, p.Wide), "; the purge "+note)
}

// purgeByToken answers a purge with a token. Its mode erases the copies for an outage, so in doubt it is refused.
// It still covers what it names, because the sender may ignore the answer, and the doubt may be a proxy's header.
func (c *conn) purgeByToken() error {
	p, err := c.readPurge()
	switch {
	case err != nil:
	case p.Doubt == "":
		return c.purge(registry.ModeHard, p.Named, "")
	case len(p.Named) == 0:
		err = malformed(p.Doubt)
	default:
		if _, err := c.invalidatePurged(registry.ModeHard, p.Named); err != nil {
			return err
		}
		err = malformed("only what it literally names was purged, because " + p.Doubt)
	}
	c.server.noteMalformedPurge(c.guest.ClientIP(), c.explain(err).text)
	return err
}

func (c *conn) readPurge() (mirror.Purge, error) {
	r := &c.request
	p, err := c.setup.ReadPurge(r.method, r.target, r.fields, r.length != 0)
	if err != nil {
		return p, malformed(err.Error())
	}
	return p, nil
}

// purge invalidates, and answers with a text that ends with note.
func (c *conn) purge(mode registry.Mode, selectors []registry.Selector, note string) error {
	confirmed, err := c.invalidatePurged(mode, selectors)
	if err != nil {
		return err
	}
	status, text := http.StatusOK, "purged on all members"
	if !confirmed {
		status, text = http.StatusAccepted, "purged, but not all members have confirmed that yet"
	}
	c.scratch = appendJudged(c.scratch[:0], mirror.WithoutSingleDots(c.request.target))
	if c.chooseHandler(asString(c.scratch)) == nil && c.handler != nil {
		text += "; the handler " + c.handler.Name + " answers for this path, so purge the URLs that it fetches"
	}
	c.audit(status)
	c.count(traffic.Purge)
	c.say(status, text+note)
	return nil
}

// invalidatePurged reports whether all members have confirmed the invalidation.
func (c *conn) invalidatePurged(mode registry.Mode, selectors []registry.Selector) (confirmed bool, err error) {
	_, release, err := c.hold()
	if err != nil {
		return false, err
	}
	defer release()
	err = c.guest.Invalidate(mode, selectors)
	if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, registry.ErrNotDurable) {
		return false, nil
	}
	return err == nil, err
}
