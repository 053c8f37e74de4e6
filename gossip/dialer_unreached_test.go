package gossip_test

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestARefusalIsLoggedOnceThoughNobodyAnsweredBefore(t *testing.T) {
	t.Parallel()
	member := sealedCluster(t, "edge-1")[0]
	log := &logBuffer{}
	joiner(t, "edge-2", member, secondKey, func(o *gossip.Options) {
		o.Logger = slog.New(slog.NewTextHandler(log, nil))
		member.stop()
	})
	says := func(what string) (lines []string) {
		t.Helper()
		testkit.Eventually(t, what, func() error {
			lines = nil
			for line := range strings.Lines(log.String()) {
				if strings.Contains(line, what) {
					lines = append(lines, line)
				}
			}
			if !strings.Contains(strings.Join(lines, ""), "not reached") {
				return errors.New(log.String())
			}
			return nil
		})
		return lines
	}
	says("connection refused")
	member.start()
	if lines := says(transport.ErrKeys.Error()); len(lines) != 1 {
		t.Errorf("logged %q", lines)
	}
}

// With expect: 1, a node that finds nobody begins a cluster. One that is refused
// does not, and says why until it is let in.
func TestWhoIsRefusedWaitsToBeLetIn(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	const alone = 3 * time.Second
	first := sealedCluster(t, "edge-1")[0]
	newer := newerNode(t)
	refused := map[string]*member{}
	for _, row := range []struct {
		says   string
		change func(*gossip.Options)
	}{
		{transport.ErrKeys.Error(), func(o *gossip.Options) { o.SecretFile = secretFile(t, secondKey) }},
		{transport.ErrLabel.Error(), func(o *gossip.Options) { o.Label = "another" }},
		{"gossip port", func(o *gossip.Options) { o.Join = []string{first.node.GossipAddress()} }},
		{"too old for peer " + newer, func(o *gossip.Options) { o.Join = []string{newer} }},
	} {
		refused[row.says] = joiner(t, "edge-2", first, firstKey, func(o *gossip.Options) {
			o.ReadyAfter, o.Expect = alone, 1
			row.change(o)
		})
	}
	nobody := joiner(t, "edge-3", first, firstKey, func(o *gossip.Options) {
		o.ReadyAfter, o.Expect, o.Join = alone, 1, unusedAddresses(t, 1)
	})
	nobody.mustSync(true)
	for says, m := range refused {
		if m.mustSay(says); m.node.Synced() {
			t.Errorf("%s: it is synced", says)
		}
	}
	corrected := refused[transport.ErrKeys.Error()]
	if err := os.WriteFile(corrected.options.SecretFile, []byte(firstKey+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	corrected.mustSync(true)
	first.mustCall("edge-2", "alive")
}

// newerNode listens as a node whose protocol has the next major version, and
// returns its address.
func newerNode(t *testing.T) string {
	t.Helper()
	hello := protocol.AppendHello(nil, protocol.Hello{Major: protocol.Major + 1})
	n, err := transport.New(transport.Options{
		Listen: "127.0.0.1:0", Label: sealed, Keys: func() [][]byte { return [][]byte{[]byte(firstKey)} }, Logger: slog.New(slog.DiscardHandler),
		Hello: func() []byte { return hello },
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n.Addr().String()
}
