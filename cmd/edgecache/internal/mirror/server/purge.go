package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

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
		err = c.purge(registry.ModeVerify)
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

// purge answers a PURGE that is allowed.
func (c *conn) purge(mode registry.Mode) error {
	selectors, err := c.purged()
	if err != nil {
		return malformed(err.Error())
	}
	_, release, err := c.hold()
	if err != nil {
		return err
	}
	defer release()
	status, text := http.StatusOK, "purged on all members"
	switch err := c.guest.Invalidate(mode, selectors); {
	case errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, registry.ErrNotDurable):
		status, text = http.StatusAccepted, "purged, but not all members have confirmed that yet"
	case err != nil:
		return err
	}
	if c.scratch = appendJudged(c.scratch[:0], c.request.target); c.chooseHandler(asString(c.scratch)) == nil && c.handler != nil {
		text += "; the handler " + c.handler.Name + " answers for this path, so purge the URLs that it fetches"
	}
	c.audit(status)
	c.count(traffic.Purge)
	c.say(status, text)
	return nil
}

// purged returns what a purge selects: its surrogate keys, the prefix before a * at the
// end of its target, or else its URL. Afterwards the target is valid.
func (c *conn) purged() (selectors []registry.Selector, err error) {
	name, target := c.server.name, strings.Clone(c.request.target)
	if sameName(c.request.get("X-Purge-Method"), "regex") {
		if target, err = widened(target); err != nil {
			return nil, err
		}
	}
	target = mirror.WithoutSingleDots(target)
	if err := mirror.CheckTarget(target); err != nil {
		return nil, err
	}
	c.request.target = mirror.Encoded(target)
	header := c.request.fields.Header()
	tags, byTags := mirror.Tags(header), header["Surrogate-Key"] != nil || header["Xkey"] != nil || header["Cache-Groups"] != nil
	if byTags && (len(tags) == 0 || len(tags) > mirror.MostTags) {
		return nil, errors.New("1 to 128 surrogate keys expected")
	}
	for _, tag := range tags {
		if len(tag) > registry.MaxName || !utf8.ValidString(tag) {
			return nil, errors.New("surrogate keys of at most 512 bytes of UTF-8 expected")
		}
		selectors = append(selectors, registry.Selector{Key: registry.Key{Registry: name}, Tag: tag})
	}
	if len(selectors) > 0 {
		return selectors, nil
	}
	one, err := mirror.PurgeSelector(name, target)
	if err == nil && coversNothing(one) {
		err = errors.New("nothing is stored for a URL that is not UTF-8")
	}
	return []registry.Selector{one}, err
}

// widened returns a target with * for a regular expression, such as the /.* of WordPress's plugins for Varnish.
// Invalidations know only prefixes, so it may cover more.
func widened(expression string) (string, error) {
	pattern, err := regexp.Compile(expression)
	if err != nil {
		return "", errors.New("with X-Purge-Method: regex, a regular expression expected, like /blog/.*")
	}
	prefix, _ := pattern.LiteralPrefix()
	return cmp.Or(prefix, "/") + "*", nil
}
