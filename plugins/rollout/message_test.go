package rollout_test

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/rollout"
)

func TestAPeerReadsOnlyTheFilesOfVersions(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, _ *node) {
		for _, request := range []string{
			`{"step":"piece","version":".."}`, `{"step":"piece"}`, `{"step":"piece","file":3,"version":"` + strings.Repeat("a", 64) + `"}`,
			`{"step":"end","plugin":"p","wanted":{"sequence":9,"version":"../x"}}`, `{"step":"switch","plugin":"p"}`, `{"step":"new"}`, `[`,
		} {
			if answer := string(a.member.Serve(c.t.Context(), 2, []byte(request))); !strings.HasPrefix(answer, `{"error":`) {
				t.Errorf("%s: %s", request, answer)
			}
		}
	})
}

func FuzzServe(f *testing.F) {
	for _, step := range []string{"begin", "stage", "switch", "renew", "end", "cancel", "wanted", "piece", "versions"} {
		f.Add([]byte(`{"step":"` + step + `","plugin":"p","offset":-1}`))
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		m, err := rollout.Load(rollout.Options{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		m.Open(&node{cluster: &cluster{t: t}}, nil)
		defer m.Close()
		if answer := m.Serve(t.Context(), 1, request); !json.Valid(answer) {
			t.Errorf("the answer is %q", answer)
		}
	})
}
