package node

import (
	"crypto/ed25519"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

// adapterModule returns an adapter that answers each lookup with one instance of this id.
// Each length in it must be below 128, which WebAssembly writes as one byte.
func adapterModule(id string) string {
	sized := func(s string) string { return string([]byte{byte(len(s))}) + s }
	section := func(kind byte, items ...string) string {
		return string([]byte{kind}) + sized(string([]byte{byte(len(items))})+strings.Join(items, ""))
	}
	record := fmt.Sprintf(`{"instances":[{"id":%q,"address":"a","port":80}]}`, id)
	body := func(code string) string { return sized("\x00" + code + "\x0b") }
	return "\x00asm\x01\x00\x00\x00" +
		section(1, "\x60\x00\x00", "\x60\x00\x01\x7f", "\x60\x03\x7f\x7f\x7f\x01\x7f") +
		section(2, sized("edgecache_v1")+sized("output_set")+"\x00\x02") +
		section(3, "\x00", "\x01", "\x01", "\x01") +
		section(5, "\x00\x01") +
		section(7, sized("memory")+"\x02\x00", sized("edgecache_abi_v1")+"\x00\x01", sized("ec_abi")+"\x00\x02", sized("ec_init")+"\x00\x03", sized("ec_lookup")+"\x00\x04") +
		section(10, body(""), body("\x41\x80\x80\x04"), body("\x41\x00"), body("\x41\x00\x41\x10\x41"+sized(record)[:1]+"\x10\x00")) +
		section(11, "\x00\x41\x10\x0b"+sized(record))
}

func TestLeavesFollowEachWayToANewAdapter(t *testing.T) {
	t.Parallel()
	dir, key := t.TempDir(), ed25519.NewKeyFromSeed(slices.Repeat([]byte{1}, ed25519.SeedSize))
	write := func(name, id string) string {
		path := filepath.Join(dir, name+".wasm")
		testkit.WriteFile(t, path, adapterModule(id))
		testkit.WriteFile(t, filepath.Join(dir, name+".yaml"), "name: shop\nkind: adapter\nabi: \"1.0\"\n")
		if _, err := guest.Sign(path, "", key); err != nil {
			t.Fatal(err)
		}
		return path
	}
	member := openFleetNode(t, "core", fmt.Sprintf("%s%splugins: {trust: [%q]}\nregistries: [{name: shop, type: wasm, plugin: %q, managed: true}]\n",
		openPort, asParent, guest.PublicText(key), write("shop", "first")))
	leaf := member.leafWith(t, "")
	leaf.awaitAnswer(t, "/v1/services/web", `"first"`)
	for i, way := range []struct {
		id     string
		change func() error
	}{
		{"reloaded", func() error { write("shop", "reloaded"); return member.reloadPlugin("shop", true) }},
		{"deployed", func() error { return rolloutHost{member.Node}.Run("shop", write("next", "deployed")) }},
		{"reloaded", func() error { return rolloutHost{member.Node}.Run("shop", "") }},
		{"configured", func() error { write("shop", "configured"); return member.reloadAll(t.Context(), true) }},
	} {
		if err := way.change(); err != nil {
			t.Fatal(err)
		}
		leaf.awaitAnswer(t, fmt.Sprint("/v1/services/new", i), `^200 .*"`+way.id)
		leaf.awaitAnswer(t, "/v1/services/web", `^200 .*"`+way.id)
	}
}
