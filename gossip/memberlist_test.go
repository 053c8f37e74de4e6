package gossip_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestGossipCarriesWhatStreamsDoNot(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2", "edge-3")
	for _, m := range all {
		m.meets(2)
	}
	far := all[2]
	far.node.CutStreams()
	testkit.Eventually(t, "edge-3 is suspect: streams are silent, gossip is not", func() error {
		for _, s := range all[0].node.Members(t.Context()) {
			if s.Name == far.name && s.State == "suspect" {
				return nil
			}
		}
		return errors.New("not yet")
	})
	applied := far.cache.Stats().Invalidations
	inv := all[0].issue("edge")
	testkit.Eventually(t, "edge-3 applies it", func() error {
		if far.cache.Stats().Invalidations == applied {
			return errors.New("not yet")
		}
		return nil
	})
	far.mustSync(false)
	if last := far.logged(all[0]); last >= inv.Seq {
		t.Errorf("it counts as received, though anybody with the key could have sent it: up to %d", last)
	}
}

func TestGossipOfALongRecordIsItsID(t *testing.T) {
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2")
	for _, m := range all {
		m.meets(1)
	}
	inv := all[0].issue(strings.Repeat("x", 700), strings.Repeat("y", 700))
	testkit.Eventually(t, "edge-2 has it", func() error {
		if all[1].logged(all[0]) < inv.Seq {
			return errors.New("not yet")
		}
		return nil
	})
	testkit.Eventually(t, "edge-2 was told", func() error {
		if s := all[1].node.Memberlist(); s.Received == 0 || s.Bad > 0 {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}

func TestGossipRefusesNonMembers(t *testing.T) {
	t.Parallel()
	m := sealedCluster(t, "edge-1")[0]
	at := m.node.GossipAddress()
	right := keyring.MemberlistKey([]byte(firstKey))
	for name, s := range map[string]*memberlist.Memberlist{
		"another key": nonMember(t, sealed, keyring.MemberlistKey([]byte(secondKey))), "no key": nonMember(t, sealed, nil),
		"another label": nonMember(t, "another label", right), "no label": nonMember(t, "", right),
	} {
		before := m.node.Memberlist().Refused
		if _, err := s.Join([]string{at}); err == nil {
			t.Errorf("%s: joined", name)
		}
		testkit.Eventually(t, name+" is counted", func() error {
			if m.node.Memberlist().Refused == before {
				return errors.New("not yet")
			}
			return nil
		})
	}
	if _, err := nonMember(t, sealed, right).Join([]string{at}); err != nil {
		t.Errorf("with key and label: %v", err)
	}
}

func TestGarbageIsCountedAndIgnored(t *testing.T) {
	t.Parallel()
	m := sealedCluster(t, "edge-1")[0]
	conn, err := net.Dial("udp", m.node.GossipAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for i := range 50 {
		if _, err := conn.Write([]byte(strings.Repeat("garbage ", i+1))); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Eventually(t, "garbage is counted", func() error {
		if s := m.node.Memberlist(); s.Refused == 0 || s.Received != 0 {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	if !m.node.Synced() {
		t.Error("unsynced")
	}
}
