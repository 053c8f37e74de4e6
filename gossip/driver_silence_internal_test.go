package gossip

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A notebook is a Log that only keeps notes.
type notebook struct {
	Log
	texts map[string]string
}

func (n notebook) Identity(name string) (string, error) { return n.texts[name], nil }
func (n notebook) SetIdentity(name, text string) error  { n.texts[name] = text; return nil }

func TestSilenceAddsUpOverRestartsWhileTheNodeIsSynced(t *testing.T) {
	const limit = time.Hour
	disk := notebook{texts: map[string]string{}}
	// live starts a node, and returns after how long the member is due, or 0.
	live := func(length time.Duration, synced, heard bool) time.Duration {
		d := newDriver(&Node{journal: journal{Log: disk}})
		d.loadSilence()
		defer d.saveLast()
		views, start := []protocol.MemberView{{Member: protocol.Member{ID: 7, In: true}, Heard: heard}}, d.silence.noted
		for up := retryEvery; up <= length; up += retryEvery {
			if len(d.silence.note(start.Add(up), views, synced, limit)) > 0 {
				return up
			}
		}
		return 0
	}
	for i, row := range []struct {
		length        time.Duration
		synced, heard bool
		want          time.Duration
	}{
		{40 * time.Minute, true, false, 0},
		{2 * limit, false, false, 0},
		{limit, true, false, 20 * time.Minute},
		{limit, true, false, silentLately},
		{time.Second, false, true, 0},
		{limit, true, false, limit},
	} {
		if got := live(row.length, row.synced, row.heard); got != row.want {
			t.Errorf("start %d: due after %s, want %s", i+1, got, row.want)
		}
	}
}
