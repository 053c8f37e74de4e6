package gossip_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
)

// certified returns a change of options that gives each node a certificate of
// one authority, and no secret_file.
func certified(t *testing.T) func(*gossip.Options) {
	ca := testkit.NewAuthority(t, "cluster")
	return func(o *gossip.Options) {
		cert := ca.Issue(t, o.Name)
		o.TLS = gossip.TLS{Cert: cert.CertFile, Key: cert.KeyFile, CA: ca.CertFile}
	}
}

// agree waits until nodes use one key and gossip with each other, and returns
// the key.
func agree(t *testing.T, all ...*member) (key []byte) {
	t.Helper()
	testkit.Eventually(t, "they use one key", func() error {
		key = all[0].node.AgreedKeys()[0]
		for _, m := range all {
			if !bytes.Equal(m.node.AgreedKeys()[0], key) {
				return fmt.Errorf("%s has another", m.name)
			}
		}
		return nil
	})
	for _, m := range all {
		m.meets(len(all) - 1)
	}
	return key
}

func TestMembersWithCertificatesGossipUnderAKeyOfTheirOwn(t *testing.T) {
	t.Parallel()
	said, certify := &logBuffer{}, certified(t)
	all := clusterWith(t, func(o *gossip.Options) {
		certify(o)
		o.Logger = slog.New(slog.NewTextHandler(said, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}, "edge-1", "edge-2", "edge-3")
	key := agree(t, all...)
	if _, err := nonMember(t, "", nil).Join([]string{all[0].node.GossipAddress()}); err == nil {
		t.Error("memberlist talks without encryption")
	}
	if _, err := all[0].node.Keyring(t.Context()); err == nil || !strings.Contains(err.Error(), "by themselves") {
		t.Errorf("keyring list: %v", err)
	}
	far := all[2]
	far.stop()
	far.start()
	if !bytes.Equal(agree(t, all...), key) {
		t.Error("a restart changes the cluster's key")
	}
	far.node.CutStreams()
	applied := far.cache.Stats().Invalidations
	testkit.Eventually(t, "gossip carries an invalidation", func() error {
		if all[0].issue("edge"); far.cache.Stats().Invalidations == applied {
			return errors.New("not yet")
		}
		return nil
	})
	for _, spelled := range []string{string(key), hex.EncodeToString(key), base64.StdEncoding.EncodeToString(key), fmt.Sprint(key)} {
		if strings.Contains(said.String(), spelled) {
			t.Error("the key is in the log")
		}
	}
}

func TestGroupsThatUniteAgreeOnOneKey(t *testing.T) {
	t.Parallel()
	certify := certified(t)
	a, b := clusterWith(t, certify, "a-1", "a-2"), clusterWith(t, certify, "b-1", "b-2")
	if bytes.Equal(agree(t, a...), agree(t, b...)) {
		t.Fatal("two clusters have one key")
	}
	if err := b[1].join(a[0].node.Address()); err != nil {
		t.Fatal(err)
	}
	agree(t, append(a, b...)...)
}

func TestAnExpelledMemberKeepsNoGossipKeyThatWorks(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := clusterWith(t, certified(t), "edge-1", "edge-2", "edge-3")
	old := agree(t, all...)
	if err := all[0].node.Expel(t.Context(), "edge-3"); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the members drop the key", func() error {
		for _, m := range all[:2] {
			if slices.ContainsFunc(m.node.AgreedKeys(), func(k []byte) bool { return bytes.Equal(k, old) }) {
				return fmt.Errorf("%s accepts it", m.name)
			}
		}
		return nil
	})
	key := agree(t, all[:2]...)
	if slices.ContainsFunc(all[2].node.AgreedKeys(), func(k []byte) bool { return bytes.Equal(k, key) }) {
		t.Error("the expelled node has the new key")
	}
}
