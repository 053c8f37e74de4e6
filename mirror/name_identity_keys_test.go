package mirror_test

import (
	"bytes"
	"crypto/elliptic"
	"encoding/base64"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

// Whatever a signature is, a member takes the name that a leaf has made of it, and no name with another key.
func FuzzTokenKeys(f *testing.F) {
	onCurve := elliptic.P256().Params().Gx.Bytes()
	for _, signature := range [][]byte{nil, make([]byte, 64), bytes.Repeat([]byte{255}, 64), bytes.Repeat(onCurve, 2), slices.Concat(onCurve, make([]byte, 32))} {
		f.Add([]byte(`{"sub":"ann"}`), signature)
	}
	f.Fuzz(func(t *testing.T, claims, signature []byte) {
		o, encode := mirror.Options{IdentityHeaders: []string{"X-Grafana-Id"}}, base64.RawURLEncoding.EncodeToString
		token := encode([]byte(`{"alg":"ES256"}`)) + "." + encode(claims) + "." + encode(signature)
		fields := o.WithIdentities(mirror.Fields{{Name: "X-Grafana-Id", Value: token}}, new(mirror.TokenKeys))
		takes := func(spelling []byte) bool {
			name := string(o.AppendDigest(spelling, fields))
			ctx, _ := o.NewTicket(t.Context(), name, fields)
			_, err := o.ParseName(name)
			return err == nil && o.TicketOf(mirror.WithRelayed(t.Context(), name, mirror.RelayedToParent(ctx, name)), name) != nil
		}
		if own := o.AppendName(nil, "/q", fields); !takes(own) {
			t.Errorf("%s is refused", own)
		} else if other := append(own, ".another"...); takes(other) {
			t.Errorf("%s is taken", other)
		}
	})
}
