package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestAMemberPassesOnThePluginLogOfAnother(t *testing.T) {
	t.Parallel()
	secret := testkit.Files(t, "key", strings.Repeat("A", 43)+"=")
	portless := strings.Replace(adapterModule("one"), `"port":80`, `"port": 0`, 1)
	plugin := newWorkshop(t, 1).signed(portless, "name: shop\nkind: adapter\nabi: \"1.0\"\n")
	keys := func(join, name string) string {
		return fmt.Sprintf("%sgossip: {peer_listen: \"127.0.0.1:0\", join: [%s], secret_file: %q}\nregistries: [{name: %s, type: wasm, plugin: %q}]\n", openPort, join, secret, name, plugin)
	}
	first := openFleetNode(t, "first", keys("", "shop"))
	first.awaitAnswer(t, "/v1/services/web", `^200 `)
	second := openFleetNode(t, "second", keys(first.Addrs().Peer, "other"))
	testkit.Eventually(t, "the notice of the first member", func() error {
		log, err := second.memberPluginLog(t.Context(), "shop", "first", 0)
		if err == nil && !slices.ContainsFunc(log.Lines, func(l registry.PluginLine) bool { return strings.Contains(l.Text, "port is missing") }) {
			err = fmt.Errorf("%+v", log)
		}
		return err
	})
	if log, err := second.pluginLog("other", 0); err != nil || log.Node != "second" || !slices.Equal(log.Peers, []string{"first"}) {
		t.Errorf("%+v, %v", log, err)
	}
	for member, want := range map[string]string{"first": "runs no such plugin", "third": "no such member"} {
		if _, err := second.memberPluginLog(t.Context(), "other", member, 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", member, err, want)
		}
	}
}
