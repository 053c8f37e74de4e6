package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestARestartDuringARotationLocksNobodyOut(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.WriteFile(t, "old", "rules")
	text := fmt.Sprintf(`node: {data_dir: %q}
http: {listen: "127.0.0.1:0", drain: 0s}
admin: {listen: "127.0.0.1:0", tokens: [{name: ops, sha256: %q, scopes: [admin]}]}
`, t.TempDir(), setup.Hash("rules"))
	rotate := func(admin, flags string) []string {
		return strings.Fields("token rotate ops --token-file old --address " + admin + " " + flags)
	}
	t.Run("before", func(t *testing.T) { expectRun(t, 0, "updated new", rotate(openBesideOthers(t, text), "--save new")...) })
	admin := openBesideOthers(t, text)
	expectRun(t, 1, "--to FILE", rotate(admin, "--finish --save other")...)
	expectRun(t, 0, "the old and the new secret are valid", rotate(admin, "--save new")...)
	expectRun(t, 0, "only its newest secret", rotate(admin, "--finish --token-file new")...)
}
