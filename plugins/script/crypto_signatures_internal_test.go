package script

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"strconv"
	"testing"
)

func TestARememberedSignatureHoldsOnlyForItsKeyAndItsData(t *testing.T) {
	var s Signatures
	public, private, _ := ed25519.GenerateKey(nil) // the system's random numbers do not fail
	other, _, _ := ed25519.GenerateKey(nil)
	verify := func(key ed25519.PublicKey, signed, data string) string {
		spki, _ := x509.MarshalPKIXPublicKey(key) // it knows the type
		request, _ := json.Marshal(map[string]any{"op": "verify", "name": "Ed25519", "key": spki, "signature": ed25519.Sign(private, []byte(signed))})
		result, err := Crypto(request, []byte(data), &s)
		if err != nil {
			t.Fatal(err)
		}
		return string(result) + " "
	}
	for range 2 {
		got := verify(public, "a", "a") + verify(public, "a", "b") + verify(public, "b", "a") + verify(other, "a", "a")
		if got != "true false false false " || len(s.valid) != 1 {
			t.Errorf("%s, and %d are remembered", got, len(s.valid))
		}
	}
}

func TestAValidSignatureIsCheckedOnceAndFewAreRemembered(t *testing.T) {
	var s Signatures
	checks := 0
	for i := range 2 * mostSignatures {
		for range 2 {
			_, _ = s.check(nil, []byte(strconv.Itoa(i)), func() (bool, error) { checks++; return true, nil })
		}
	}
	if checks != 2*mostSignatures || len(s.valid) != mostSignatures {
		t.Errorf("%d checks, and %d are remembered", checks, len(s.valid))
	}
}
