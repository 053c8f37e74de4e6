package gossip

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

func TestWarningsOfNonMembersAreLoggedOnceAndCounted(t *testing.T) {
	var text strings.Builder
	var refused, dropped atomic.Uint64
	l := &memberlistLog{log: slog.New(slog.NewTextHandler(&text, nil)), refused: &refused, dropped: &dropped}
	for _, line := range []string{
		"[ERR] memberlist: Decrypt packet failed: no key from=10.0.0.1:1\n", "[ERR] memberlist: Decrypt packet failed: no key from=10.0.0.2:2\n",
		"[WARN] handler queue full, dropping message (8) from=10.0.0.1:1\n",
		"[WARN] Got ping for unexpected node 'a' from=10.0.0.1:1\n", "[DEBUG] memberlist: Stream connection from=10.0.0.1:1\n",
	} {
		if n, err := l.Write([]byte(line)); n != len(line) || err != nil {
			t.Errorf("%q: %d, %v", line, n, err)
		}
	}
	if refused.Load() != 2 || dropped.Load() != 1 {
		t.Errorf("%d refused, %d dropped", refused.Load(), dropped.Load())
	}
	if got := text.String(); strings.Count(got, "Decrypt") != 1 || strings.Contains(got, "Stream") || strings.Count(got, "level=WARN") != 3 {
		t.Errorf("logged: %s", got)
	}
}

// memberlistLog.count has nothing but these texts to go by. Most of them need a failing
// network, so the test looks for them among the formats that the program contains.
func TestMemberlistBeginsItsWarningsWithKnownWords(t *testing.T) {
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, begin := range append([]string{queueFull, badChecksum}, harmless...) {
		if !bytes.Contains(program, []byte("] memberlist: "+begin)) {
			t.Errorf("no warning begins with %q", begin)
		}
	}
}
