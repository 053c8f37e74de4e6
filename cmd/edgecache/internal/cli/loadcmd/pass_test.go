package loadcmd

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

// The test stops before the question, so it connects to nothing.
func TestTheServersInAFileNeedConsent(t *testing.T) {
	list, err := load.OpenList(t.Context(), testkit.Files(t, "urls", "http://127.0.0.1:1/a\nhttp://z.example/b\n"), load.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer list.Close()
	f := loadFlags{options: load.Options{List: list}}
	if err := f.options.Check(); err != nil {
		t.Fatal(err)
	}
	if err := mayLoad(f.loaded(), false, nil); err == nil || !strings.Contains(err.Error(), "z.example") {
		t.Error(err)
	}
}

func TestAPassInAnOutageEstimatesNoHitRatio(t *testing.T) {
	for stale, want := range map[uint64]string{0: "about 10 % at the log's own pace", 90: "Most of these hits were stale"} {
		r := &load.Result{List: &load.Survey{Log: true, Requests: 100, SpanS: 60}, Pass: &load.Pass{Complete: true, Reads: 100, Told: 100, Hits: 100, LogHits: new(uint64(10))}}
		r.All.Stale = stale
		if notes := strings.Join(passNotes(r), "\n"); !strings.Contains(notes, want) {
			t.Errorf("with %d stale answers: %s", stale, notes)
		}
	}
}
