package stranger

import (
	"net/url"
	"slices"

	"github.com/edgecache/edgecache/mirror"
)

// A URL may act, or work only once, and no spelling shows that. So the stranger fetches only what any crawler might.
// A Referer and the node's own index only say where to look: the public copy itself must name the URL.

const (
	maxRedirects = 5 // RFC 9309, section 2.3.1.2
	maxSitemaps  = 50
)

// objection returns why the stranger must not fetch the URL of a view, or "".
func (s *Stranger) objection(v *View) string {
	robots, lack := s.obey(v)
	// The origin has called a shared entry reusable, so that URL does not act.
	if lack == "" && !v.Declared && !s.isPublished(v, robots) && !v.Shared {
		return LackLink
	}
	return lack
}

// Allows reports whether the stranger may fetch a URL that has a public copy.
func (s *Stranger) Allows(v *View) bool {
	_, lack := s.obey(v)
	return lack == ""
}

// obey returns the rules of robots.txt, or else why the stranger must not fetch the URL even if it is published.
func (s *Stranger) obey(v *View) (_ *robots, lack string) {
	switch {
	case mirror.Shown(v.Target) != v.Target:
		return nil, LackSecret
	case v.Declared:
		return nil, ""
	}
	guide := s.read(v, robotsTarget)
	switch {
	case guide == nil:
		return nil, LackRobots
	case !guide.robots.allows(v.Target):
		return nil, LackDisallowed
	}
	return guide.robots, ""
}

// read returns the last copy of a guide, which it renews first if that is due. It is empty if the site
// has no such file, and nil if that is unknown.
func (s *Stranger) read(v *View, target string) *Links {
	for range 1 + maxRedirects {
		guide := v.Guide(target)
		if guide == nil {
			return nil
		}
		s.renew(guide)
		switch copies := guide.Links(); {
		case len(copies) == 0 && s.Lack(guide.URL) == LackRefused: // by a filter or a guard
			return new(Links)
		case len(copies) == 0:
			return nil
		case copies[0].redirect == nil:
			return copies[0]
		default:
			target = v.Hosts.TargetOf(copies[0].redirect)
		}
	}
	return new(Links)
}

// isPublished also notes in the view which public copy has shown that. The searches that may cost a call come last.
func (s *Stranger) isPublished(v *View, rules *robots) bool {
	if v.Target == "/" || v.Target == "/favicon.ico" { // browsers ask for that without any link
		return true
	}
	if v.isNamedBy(v.Referer) || v.isNamedBy(v.Via) || v.isNamedBy(s.sourceOf(v)) {
		return true
	}
	for _, from := range [...]string{v.Referer, v.Via} { // scripts load styles, fonts and further scripts
		if v.Kind == Code && len(v.linksOf(from)) > 0 {
			v.Via = from
			return true
		}
	}
	return !v.Shared && (s.isOnFrontPage(v, rules) || s.isInSitemap(v, rules))
}

// linksOf returns those of the public copies of another target.
func (v *View) linksOf(target string) []*Links {
	if target == v.Target { // no page publishes itself
		return nil
	}
	if page := v.Page(target); page != nil {
		return page.Links()
	}
	return nil
}

func (v *View) isNamedBy(target string) bool {
	if v.named = slices.ContainsFunc(v.linksOf(target), func(l *Links) bool { return l.names(v) }); v.named {
		v.Via = target
	}
	return v.named
}

// isOnFrontPage fetches that page unasked, also behind one redirect, because all other links begin there.
func (s *Stranger) isOnFrontPage(v *View, rules *robots) bool {
	target := "/"
	for range 2 {
		front := v.Page(target)
		if front == nil || !rules.allows(target) || mirror.Shown(target) != target {
			break
		}
		if s.renew(front); v.isNamedBy(target) {
			return true
		}
		copies := front.Links()
		if len(copies) == 0 {
			break
		}
		target = v.Hosts.TargetOf(copies[0].redirect)
	}
	return false
}

func (s *Stranger) isInSitemap(v *View, rules *robots) bool {
	maps := []*url.URL{{Path: "/sitemap.xml"}}
	if rules != nil && len(rules.sitemaps) > 0 {
		maps = slices.Clone(rules.sitemaps)
	}
	for i := 0; i < min(len(maps), maxSitemaps); i++ {
		target := v.Hosts.TargetOf(maps[i])
		if !rules.allows(target) {
			continue
		}
		if sitemap := s.read(v, target); sitemap != nil {
			if sitemap.names(v) {
				return true
			}
			maps = append(maps, sitemap.sitemaps...)
		}
	}
	return false
}

// NotePublic takes a URL that has a new public copy. Its links are read only when a view needs them.
func (s *Stranger) NotePublic(v *View) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unread == nil {
		s.unread = map[uint64]*View{}
	}
	if len(s.unread) < maxViews && v.Kind != File {
		s.unread[v.URL] = v
	}
}

// TakesPublic reports whether [Stranger.NotePublic] has room for a further copy.
func (s *Stranger) TakesPublic() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.unread) < maxViews
}

// sourceOf returns the target of a public copy that has named the URL of a view, or "".
func (s *Stranger) sourceOf(v *View) (target string) {
	s.mu.Lock()
	unread := s.unread
	s.unread = nil
	s.mu.Unlock()
	for _, page := range unread {
		s.index(page.Hosts, page.Target, page.Links())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for link := range v.Hosts.spellings(v.Target) {
		if target = s.sources.peek(v.Hosts.key() ^ link); target != "" {
			break
		}
	}
	return target
}

func (s *Stranger) index(site Hosts, target string, copies []*Links) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key, own := site.key(), slices.Collect(site.spellings(target))
	for _, l := range copies {
		for _, link := range slices.Concat(l.followed, l.embedded) {
			if !slices.Contains(own, link) {
				s.sources.put(key^link, &target, maxSources)
			}
		}
	}
}
