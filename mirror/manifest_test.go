package mirror_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestALeafGetsAManifestByDigestOnlyFromItsOwnRepository(t *testing.T) {
	o, digest := options(nil), fmt.Sprintf("sha256:%x", sha256.Sum256([]byte("{}")))
	tagged := o.NewRecord("v2/app/manifests/1#Accept=a", 200, http.Header{"Docker-Content-Digest": {digest}}, []byte("{}"), 0)
	for name, want := range map[string]bool{"v2/app/manifests/" + digest + "#": true, "v2/other/manifests/" + digest + "#": false, "v2/app/manifests/2#": false} {
		below, ticket := o.NewTicket(t.Context(), name, nil)
		ticket.Target = "/v2/app/manifests/1"
		ctx := mirror.WithRelayed(t.Context(), name, mirror.Relayed(below, name))
		mirror.ImplyManifest(ctx, name, o, func(string, bool) []string { return []string{"", "Accept=a"} }, func(name string) *registry.Record { return map[string]*registry.Record{tagged.Key.Name: tagged}[name] })
		if got := o.TicketOf(ctx, name).Implied != nil; got != want {
			t.Errorf("%s is implied: %t", name, got)
		}
	}
}
