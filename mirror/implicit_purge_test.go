package mirror_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestANodeFindsItsOwnNamesForTheRequestOfAnother(t *testing.T) {
	nameOn := func(o *mirror.Options, h mirror.Fields) string {
		return string(o.AppendDigest(o.AppendName(nil, "/a?b", h), h))
	}
	sender := options(func(o *mirror.Options) { o.Forward = []string{"X-Run"} })
	bare := headers("Accept", "text/html", "X-Tenant", "blue")
	whole := append(headers("X-Run", "1", "User-Agent", "curl"), bare...)
	name := nameOn(sender, whole)
	ctx, _ := sender.NewTicket(t.Context(), name, append(headers("Cookie", "secret"), whole...))
	for what, c := range map[string]struct {
		change func(*mirror.Options)
		want   []mirror.Fields
	}{
		"equal":                 {func(o *mirror.Options) { o.Forward = sender.Forward }, []mirror.Fields{bare}},
		"another vary":          {func(o *mirror.Options) { o.Vary = []string{"X-Tenant"} }, []mirror.Fields{whole, bare}},
		"it ignores the tenant": {func(o *mirror.Options) { o.Forward = []string{"X-Tenant"} }, nil},
		"another credential":    {func(o *mirror.Options) { o.TokenFile = "token" }, nil},
	} {
		o := options(c.change)
		var want []string
		for _, h := range c.want {
			want = append(want, nameOn(o, h))
		}
		if got := o.NamesOf(name, sender.Describe(ctx, name)); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", what, got, want)
		}
	}
}
