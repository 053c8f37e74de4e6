package gossip_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// If a node's gossip.join leads to another node's gossip port, both report it.
func TestJoiningTheGossipPortIsSaidAtBothEnds(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name  string
		label string
	}{{"without a label", ""}, {"with a label", sealed}} {
		t.Run(row.name, func(t *testing.T) {
			said := &logBuffer{}
			member := func(name string, change func(*gossip.Options)) *member {
				m := newMember(t, name, registrytest.NewFake("r"), func(o *gossip.Options) {
					o.Label, o.SecretFile, o.Logger = row.label, secretFile(t, firstKey), slog.New(slog.NewTextHandler(said, nil))
					change(o)
				})
				m.start()
				return m
			}
			here := member("edge-1", func(*gossip.Options) {})
			wrong := member("edge-2", func(o *gossip.Options) { o.Join = []string{here.node.GossipAddress()} })
			wrong.mustSay("this is a node's gossip port; set gossip.join to the other node's gossip.peer_listen")
			testkit.Eventually(t, "the joined one says it too", func() error {
				text := said.String()
				if !strings.Contains(text, "correct its gossip.join") || !strings.Contains(text, "join="+here.node.Address()) {
					return errors.New(text)
				}
				return nil
			})
		})
	}
}
