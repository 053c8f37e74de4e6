package upstream_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
)

func TestALastCopyEndsWithItsRuleWhileTheIdentityStays(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.Rules = []mirror.Rule{{Path: "*", Content: mirror.ContentFile}} })
	r.answer(200, "Cache-Control: max-age=60|Set-Cookie: s=1", "a")
	got := r.lookup("a#", "", nil)
	if got.head.Status != 200 || r.DirectivesOf(got.rec).TTL != 0 {
		t.Fatalf("%+v, %v", got.rec, got.err)
	}
	o := r.options
	o.Rules, o.Contents = nil, nil
	without, err := upstream.New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer without.Close()
	if why := o.Head(got.rec).Why; why != mirror.ReasonForeign || without.Identity() != r.Identity() {
		t.Errorf("without the rule: %q, and the identity %s in place of %s", why, without.Identity(), r.Identity())
	}
}

func TestAFileThatMayBeEmptyByMistakeIsNotFreshForLong(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) {
		o.Rules = []mirror.Rule{{Path: "*", TTL: new(time.Hour), Content: mirror.ContentFile}}
	})
	for header, want := range map[string]time.Duration{"": time.Minute, `Etag: "1"`: time.Hour} {
		r.answer(200, header, "")
		if got := r.lookup("tool#", "", nil); got.err != nil || got.rec.Wishes.TTL != want {
			t.Errorf("%s: %+v, %v", header, got.rec, got.err)
		}
	}
}
