package node

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAReloadReadsTheErrorPageAgain(t *testing.T) {
	t.Parallel()
	origin := testkit.NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	page := filepath.Join(t.TempDir(), "down.html")
	text := fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
registries: [{name: shop, type: http, address: %q, listen: "127.0.0.1:0", profile: site, error_page: %q}]
`, origin.URL, page)
	testkit.WriteFile(t, page, "soon")
	n := openFleetNode(t, "shop", text)
	testkit.WriteFile(t, page, "tomorrow")
	n.mustAnswer(t, "502 soon", "GET /a")
	n.reloadWith(t, text)
	n.mustAnswer(t, "502 tomorrow", "GET /a")
}
