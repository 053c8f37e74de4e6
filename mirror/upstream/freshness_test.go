package upstream_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
)

var now = time.Date(2030, time.January, 6, 12, 0, 0, 0, time.UTC)

// at returns a date on the day of now.
func at(clock string) string { return "Sun, 06 Jan 2030 " + clock + " GMT" }

// windows returns the TTL, stale-while-revalidate and stale-if-error in seconds, with "-"
// for one that the registry's setting decides, or else why nothing is stored.
func windows(strict bool, rule mirror.Rule, status int, header string) string {
	why, w, _ := upstream.Judge(strict, rule, status, headerOf(header), now)
	if why != "" {
		return string(why)
	}
	onError := "-"
	if w.StaleIfError >= 0 {
		onError = fmt.Sprint(int64(w.StaleIfError.Seconds()))
	}
	return fmt.Sprint(int64(w.TTL.Seconds()), " ", int64(w.StaleWhileRevalidate.Seconds()), " ", onError)
}

func TestTheOriginSaysHowLongAResponseIsFresh(t *testing.T) {
	for _, c := range []struct {
		status               int
		header, want, strict string // strict is "" if it makes no difference
	}{
		{200, "", "0 0 -", ""},
		{404, "", "0 0 -", ""},
		{403, "", "status", ""},
		{302, "Cache-Control: max-age=9", "9 0 -", ""},
		{302, "Cache-Control: max-age=0", "status", ""},
		{401, "Expires: 0", "status", ""},
		{200, `Cache-Control: a="max-age=1, b", MAX-AGE="9"|Cache-Control: max-age=99`, "9 0 -", ""},
		{200, "Cache-Control: max-age=-9|Expires: " + at("13:00:00"), "0 0 -", ""},
		{200, "Cache-Control: max-age=99999999999999999999", "2147483647 0 -", ""},
		{200, "Cache-Control: max-age=99, s-maxage=9", "9 0 -", "9 0 0"},
		{200, "Cache-Control: max-age=9, must-revalidate, stale-while-revalidate=5", "9 0 -", "9 0 0"},
		{200, "Cache-Control: max-age=9, no-cache", "0 0 -", "0 0 0"},
		{200, "Cache-Control: max-age=9, stale-if-error=0", "9 0 0", ""},
		{200, "Cache-Control: max-age=9, stale-while-revalidate=5, stale-if-error=7|Age: 4, 8", "5 5 7", ""},
		{200, "Cache-Control: max-age=9, stale-while-revalidate=5, stale-if-error=7|Age: 15;a=b", "0 0 1", ""},
		{200, "Cache-Control: max-age=90|Date: " + at("11:59:00"), "90 0 -", "30 0 -"},
		{200, "Cache-Control: no-store", "private", ""},
		{200, "Cache-Control: max-age=9, no-store, must-understand", "9 0 -", ""},
		{299, "Cache-Control: max-age=9, no-store, must-understand", "status", ""},
		{200, "Cache-Control: no-store|CDN-Cache-Control: max-age=9", "9 0 -", ""},
		{200, "Cache-Control: private|CDN-Cache-Control: max-age=9", "private", "9 0 -"},
		{200, `Cache-Control: max-age=5|CDN-Cache-Control: max-age="9"`, "5 0 -", ""},
		{200, "Date: " + at("13:00:00") + "|Expires: " + at("13:01:00"), "60 0 -", ""},
		{200, "Date: soon|Expires: Sun Jan  6 12:01:00 2030", "60 0 -", ""},
		{200, "Expires: Sun, 06 Jan 2030 13:00:00 UTC", "0 0 -", ""},
		{200, "Expires: Sun, 06  Jan 2030 13:00:00 GMT", "0 0 -", ""},
		{200, "Last-Modified: " + at("11:00:00"), "0 0 -", "360 0 -"},
		{200, "Last-Modified: " + at("11:00:00") + "|Expires: 0", "0 0 -", ""},
	} {
		if c.strict == "" {
			c.strict = c.want
		}
		if got, strict := windows(false, mirror.Rule{}, c.status, c.header), windows(true, mirror.Rule{}, c.status, c.header); got != c.want || strict != c.strict {
			t.Errorf("%d %s: got %q and with strict %q, want %q and %q", c.status, c.header, got, strict, c.want, c.strict)
		}
	}
}

func TestARuleWinsOverTheOrigin(t *testing.T) {
	minute, zero := time.Minute, time.Duration(0)
	for _, c := range []struct {
		rule         mirror.Rule
		status       int
		header, want string
	}{
		{mirror.Rule{TTL: &minute}, 200, "Cache-Control: no-store, no-cache|Age: 500", "60 0 -"},
		{mirror.Rule{TTL: &minute}, 404, "", "0 0 -"},
		{mirror.Rule{TTL: &zero}, 200, "Cache-Control: max-age=9, stale-while-revalidate=9", "0 0 -"},
		{mirror.Rule{StaleIfError: &minute}, 200, "Cache-Control: max-age=9, stale-if-error=999", "9 0 60"},
		{mirror.Rule{StaleIfError: &zero}, 404, "", "0 0 0"},
	} {
		if got := windows(false, c.rule, c.status, c.header); got != c.want {
			t.Errorf("%d %s: got %q, want %q", c.status, c.header, got, c.want)
		}
	}
}

func TestAPrivateCopyEndsWithTheSettingThatHadItStored(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { withLogin(o); o.StorePrivate = true })
	r.answer(200, "Cache-Control: private, max-age=60", "mine")
	rec := r.lookup("me#", "", nil).rec
	if got := r.DirectivesOf(rec); got.TTL != time.Minute {
		t.Errorf("with the setting: %+v", got)
	}
	r.options.StorePrivate = false
	if got := (upstream.Rules{Options: &r.options}).DirectivesOf(rec); got != (registry.Freshness{}) {
		t.Errorf("without it: %+v", got)
	}
}
