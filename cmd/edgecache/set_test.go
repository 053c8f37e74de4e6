package main

import (
	"crypto/sha256"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestSetAndDeleteWithTokensAndTheAuditLog(t *testing.T) {
	program, port := testkit.Installed(t, "redis", "redis-server"), testkit.Ports(t, 1)[0]
	redis := testkit.Start(t, program, "--bind", "127.0.0.1", "--port", port, "--save", "")
	redis.Await("Redis listens", func() error {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	dir := t.TempDir()
	var tokens []string
	for name, rights := range map[string]string{
		"root": "scopes: [admin]", "ci": "scopes: [read, invalidate]",
		"team": `scopes: [write], read: ["users/user:a*"]`, "consul": "scopes: [write], registries: [fixed]",
	} {
		testkit.WriteFile(t, filepath.Join(dir, name), name+"-secret")
		tokens = append(tokens, fmt.Sprintf(`{name: %s, sha256: "%x", %s}`, name, sha256.Sum256([]byte(name+"-secret")), rights))
	}
	log := filepath.Join(dir, "audit.jsonl")
	admin := runNode(t, fmt.Sprintf(`node: {name: test, data_dir: %q}
http: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0", tokens: [%s]}
log: {level: error}
audit: {path: %q}
registries:
  - {name: fixed, type: redis, address: "127.0.0.1:%[4]s", prefix: "fixed:", watch: false}
  - {name: users, type: redis, address: "127.0.0.1:%[4]s", prefix: "user:", watch: false, write: true, timeout: 1m}
`, t.TempDir(), strings.Join(tokens, ", "), log, port), nil)
	etag := ""
	for _, step := range []struct {
		line string // the token, and the arguments
		code int
		want string
	}{
		{"team set user:a1 hush --ttl 1h", 0, "set user:a1 in users; confirmed by 1 of 1 member; ETag "},
		{"ci get user:a1 --view document", 0, "hush"},
		{"team set user:a1 two --if-match ETAG -o json", 0, `"registry": "users"`},
		{"team delete user:a1 --if-match ETAG", 1, "nothing was written (412 precondition)"},
		{"team set user:a1 three --if-absent", 1, "412 precondition"},
		{"team set user:a1 three --if-match=", 2, "--if-match is empty"},
		{"team set user:a1", 2, "NAME and VALUE expected"},
		{"team set user:b1 x", 1, "outside of the token's rules"},
		{"consul set user:a1 x", 1, "limited to the registries [fixed]"},
		{"ci delete user:a1", 1, "does not have the scope write"},
		{"root set fixed:1 x", 1, "`write: true` expected (405 read-only)"},
		{"ci get user:a1 --view document --max-age 0s", 0, "two"},
		{"root delete user:a1", 0, "deleted user:a1 in users"},
		{"ci get user:a1 --max-age 0s", 3, "not-found"},
		{"kill set user:a1 x", 1, "nothing was written (502 write-failed)"},
	} {
		words := strings.Fields(strings.ReplaceAll(step.line, "ETAG", etag))
		if words[0] == "kill" {
			redis.Kill()
			words[0] = "root"
		}
		code, out, errs := command(t, admin, append(words[1:], "--token-file", filepath.Join(dir, words[0]))...)
		if code != step.code || !strings.Contains(out+errs, step.want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", step.line, code, step.code, step.want, out, errs)
		}
		if found := regexp.MustCompile(`ETag "(.*)"`).FindStringSubmatch(out); found != nil {
			etag = found[1]
		}
	}
	testkit.Until(t, "the audit log has the last write", func() bool { return strings.Contains(readText(t, log), "write-failed") })
	lines := auditOf(t, log)
	for _, want := range []string{"team|set|admin|200 |127.0.0.1|user:a1 in users", "team|set|admin|403 forbidden|127.0.0.1|user:b1", "ci|delete|admin|403 forbidden|127.0.0.1|user:a1"} {
		if !strings.Contains(lines, want) || strings.Contains(readText(t, log), "hush") {
			t.Errorf("want %q and no value in\n%s", want, lines)
		}
	}
}
