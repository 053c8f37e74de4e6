package mirror_test

import (
	"context"
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

func nameAndTicket(o *mirror.Options, fields mirror.Fields) (name, relayed string) {
	name = string(o.AppendDigest(o.AppendName(nil, "/a", fields), fields))
	ctx, _ := o.NewTicket(context.Background(), name, fields)
	return name, mirror.RelayedToParent(ctx, name)
}

func TestACacheDirectiveReachesAnotherNodeAndNoOrigin(t *testing.T) {
	o := mirror.Defaults().WithDefaults()
	ttls, _ := mirror.ParseTTLs("200-299=5 404=-1")
	directive := &mirror.CacheDirective{Handler: "h", Key: "a\n&key=b", Tags: []string{"x y", "z"}, TTLs: ttls}
	name, relayed := nameAndTicket(&o, directive.Fields().WithContent(http.MethodPost, []byte("body")))
	ticket := o.TicketOf(mirror.WithRelayed(t.Context(), name, relayed), name)
	if got := ticket.Fields().CacheDirective(); !reflect.DeepEqual(got, directive) || string(ticket.Fields().Content().Body) != "body" {
		t.Errorf("the other node has %+v", got)
	}
	if h := ticket.Header().Header(); len(h) != 1 {
		t.Errorf("the origin would get %v", h)
	}
	ordinary, _ := nameAndTicket(&o, nil)
	if forged := o.TicketOf(mirror.WithRelayed(t.Context(), ordinary, relayed), ordinary); forged.Fields().CacheDirective() != nil {
		t.Error("another node has given a directive to the name of all clients")
	}
}

func TestOnlyAKeyOrAPostTakesTrust(t *testing.T) {
	o := mirror.Defaults().WithDefaults()
	tagged, keyed := &mirror.CacheDirective{Handler: "h", Tags: []string{"&key=a"}}, &mirror.CacheDirective{Handler: "h", Key: "a"}
	for i, c := range []struct {
		fields mirror.Fields
		want   bool
	}{
		{nil, false}, {mirror.Fields{}.WithContent(http.MethodPost, nil), false}, {tagged.Fields(), false},
		{keyed.Fields(), true}, {tagged.Fields().WithContent(http.MethodPost, nil), true}, {append(tagged.Fields(), keyed.Fields()...), true},
	} {
		if _, relayed := nameAndTicket(&o, c.fields); mirror.TakesTrust(relayed) != c.want {
			t.Errorf("%d: %q", i, relayed)
		}
	}
}

func TestTheFirstTTLForAStatusCounts(t *testing.T) {
	ttls, err := mirror.ParseTTLs("204=1 200-299=300 500-599=-7")
	for status, want := range map[int]time.Duration{204: time.Second, 299: 5 * time.Minute, 503: -time.Second, 404: 0} {
		if got, said := ttls.Of(status); got != want || said != (want != 0) || err != nil {
			t.Errorf("%d: %s, %v", status, got, err)
		}
	}
	for _, wrong := range []string{"200", "=1", "299-200=1", "2xx=1", "200=1.5", "200-=1"} {
		if _, err := mirror.ParseTTLs(wrong); err == nil {
			t.Errorf("%q was read", wrong)
		}
	}
}

func FuzzParseTTLs(f *testing.F) {
	f.Add("204=1 200-299=300 500-599=-7")
	f.Fuzz(func(t *testing.T, text string) {
		ttls, _ := mirror.ParseTTLs(text)
		if again, err := mirror.ParseTTLs(ttls.String()); err != nil || !reflect.DeepEqual(again, ttls) {
			t.Errorf("%v comes back as %v, %v", ttls, again, err)
		}
	})
}
