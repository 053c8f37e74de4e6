package mirror_test

import (
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestForwardTakesGlobsInAnyCase(t *testing.T) {
	o := options(func(o *mirror.Options) { o.Forward = []string{"x-acme-*", "*TRACE*id"} })
	if err := o.Validate(); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]mirror.Role{
		"X-Acme-Run": mirror.RoleHarmless, "My-Trace-Id": mirror.RoleHarmless, "Traceid": mirror.RoleHarmless,
		"X-Acme": mirror.RoleHashed, "My-Trace-Ids": mirror.RoleHashed, "X-Acme-Host": mirror.RoleHashed, "X-Acme-Token": mirror.RoleCredential,
	} {
		if got := o.RoleOf(mirror.Field{Name: name, Value: "1"}); got != want {
			t.Errorf("%s has the role %d, want %d", name, got, want)
		}
	}
}

func TestANodeOfAnEarlierReleaseGetsItsNamesFetched(t *testing.T) {
	former, h := options(func(o *mirror.Options) { o.Former = true }), headers("X-Azure-Ref", "1")
	name := string(former.AppendDigest([]byte("a#"), h))
	ctx := mirror.WithRelayed(t.Context(), name, ":"+former.Provenance+"\nX-Azure-Ref:1\nX-Forwarded-Server:a\n")
	if got := options(nil).TicketOf(ctx, name).Header().Header(); got["X-Azure-Ref"] == nil || got["X-Forwarded-Server"] != nil {
		t.Errorf("%s is fetched with %v", name, got)
	}
}
