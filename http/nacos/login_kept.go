package nacos

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/http/nacos/kept"
)

// A keptLogin is the last token that Nacos gave for a user and a password.
type keptLogin struct {
	Token string
	End   time.Time
}

func (c *call) loginKey(user string) kept.Key {
	return kept.Key{
		Subject: fmt.Sprintf("user %q %q", c.places.Proxy.identity(), user),
		Variant: fmt.Sprintf("%x", c.server.kept.Digest("login", user, c.theirs)),
	}
}

func tokenKey(token string) kept.Key { return kept.Key{Subject: "token " + token} }

// keepLogin notes what Nacos has said to a login. s is nil for a refusal. A new password
// ends the old one.
func (c *call) keepLogin(user string, s *session, asked time.Time) {
	store := c.server.kept
	if store == nil {
		return
	}
	key := c.loginKey(user)
	if s == nil {
		store.Delete(key)
		return
	}
	// Both have only texts, and a time within the years that JSON allows.
	owner, _ := json.Marshal(key)
	login, _ := json.Marshal(keptLogin{s.AccessToken, asked.Add(time.Duration(s.TokenTTL) * time.Second)})
	store.Put(tokenKey(s.AccessToken), string(owner), owner, asked)
	version, now := key.Variant+s.AccessToken, time.Now()
	store.Put(key, version, login, now)
	store.Supersede(key.Subject, version, now)
}

// lastLogin returns the zero value if Nacos has not accepted the caller's password.
func (c *call) lastLogin(user string) (last keptLogin) {
	if c.server.kept != nil {
		data, _, _ := c.server.kept.Get(c.loginKey(user))
		_ = json.Unmarshal(data, &last) // it fails if there is none
	}
	return last
}

// ownerOf returns whose copies an access token gets, and the keys that say so. All tokens that Nacos
// gave through this node for one user and password have one owner. Any other token is its own.
func (c *call) ownerOf(token string) (owner string, by []kept.Key) {
	var login kept.Key
	if data, _, ok := c.server.kept.Get(tokenKey(token)); ok && json.Unmarshal(data, &login) == nil {
		if _, _, valid := c.server.kept.Get(login); valid {
			return "login " + login.Variant, []kept.Key{tokenKey(token), login}
		}
	}
	return "token " + token, nil
}
