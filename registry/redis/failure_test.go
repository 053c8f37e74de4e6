package redis_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry/redis"
)

// The versions of Redis quote an unknown command differently.
func TestErrorsOfTheServerSayWhatHelps(t *testing.T) {
	for text, want := range map[string]string{
		"ERR unknown command 'SENTINEL', with args beginning with: 'SENTINELS' 'users'":    "the server at address is no sentinel",
		"ERR unknown command `SENTINEL`, with args beginning with: `SENTINELS`, `users`, ": "the server at address is no sentinel",
		"ERR unknown command `MULTI`, with args beginning with: ":                          "set sentinel.master",
		"ERR unknown command 'SELECT', with args beginning with: '1' ":                     "set sentinel.master",
		"ERR SELECT is not allowed in cluster mode":                                        "clusters have only database 0",
		"WRONGPASS invalid username-password pair or user is disabled.":                    "the server refuses the username or the password",
	} {
		client, err := say(t, "-"+text+"\r\n")
		if err == nil {
			client.Close()
			t.Fatalf("%s: no error", text)
		}
		if err := redis.Explain(err); !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want %s", err, want)
		}
	}
}
