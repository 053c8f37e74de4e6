package web_test

import (
	"encoding/base64"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
)

func TestOnlyACredentialOfSettingsIsTheHandlersOwn(t *testing.T) {
	s := web.SettingsOf(map[string]any{"ID": "shop", "EMPTY": "", "keys": []any{"k3y==\n"}})
	basic := func(login string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(login)) }
	for want, values := range map[bool][]string{
		true:  {"k3y==", "Bearer k3y==", "session=k3y==", `Token token="k3y=="`, "token shop:k3y==", basic("api:k3y=="), basic("k3y==:")},
		false: {"", "Bearer", "Bearer ann", "Bearer shop-ann", "shop:ann", "Bearer k3y== ann", "user=ann; session=k3y==", "session=", basic("shop:ann"), basic("ann:"), "Basic !"},
	} {
		for _, value := range values {
			if s.Make(value) != want {
				t.Errorf("%q: %t expected", value, want)
			}
		}
	}
}
