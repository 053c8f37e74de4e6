package simulation

import (
	"net/http"
	"testing"
	"time"
)

// Seeds seldom draw some of these stories. The model judges them like any other.
func TestASiteKeepsAWithdrawnPageAway(t *testing.T) {
	var (
		english = visitor{address: "192.0.2.1", accept: firefox, language: "en"}
		german  = visitor{address: "192.0.2.2", accept: firefox, language: "de"}
		other   = visitor{address: "192.0.2.3", accept: chrome, language: "en"}
		ann     = visitor{address: "192.0.2.4", accept: firefox, language: "en", cookie: "session=ann"}

		unsaid    = policy{header: "X-Powered-By", value: "PHP"}
		private   = policy{header: "Cache-Control", value: "private", private: true}
		refreshed = policy{header: "Cache-Control", value: "s-maxage=5, stale-while-revalidate=55", reusable: time.Minute}
	)
	type restartAll struct{}
	type atLeaf struct{}
	for name, steps := range map[string][]any{
		"in another language":            {unsaid, 200, english, german, 404, english},
		"that only disks have":           {unsaid, 200, english, german, restartAll{}, 404, english},
		"after a background refresh":     {refreshed, 200, ann, english, 10 * time.Second, 404, english},
		"after a second refusal":         {unsaid, 403, ann, 200, english, 10 * time.Second, 403, ann},
		"after a hit-for-pass":           {private, 200, english, unsaid, other, 404, english},
		"at a leaf, for another browser": {refreshed, 200, english, atLeaf{}, english, other, 10 * time.Second, 404, english},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, 1, func(s *siteScript) {
				s.mend()
				s.draw(0, false)
				s.entrances = s.net.members[:1]
				p := s.pages[0]
				p.translated, p.plainErrors = true, false
				for _, step := range steps {
					switch step := step.(type) {
					case policy:
						s.site.locked(func() { p.policy = step })
					case int:
						s.site.locked(func() { p.change(step) })
					case visitor:
						s.visit(step, p, false)
					case time.Duration:
						s.pass(step)
					case atLeaf:
						s.entrances = []*node{s.net.leaf}
					case restartAll:
						s.close()
						s.mend()
					}
				}
				if p.status == http.StatusOK || p.ended != p.version {
					t.Error("the story has withdrawn no page")
				}
				s.setOutage(refusing)
				for _, v := range []visitor{english, german, other, ann} {
					s.visit(v, p, true)
				}
			})
		})
	}
}
