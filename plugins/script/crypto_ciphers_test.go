package script_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/script"
)

// evaluate returns the text that an async expression gives in a filter.
func evaluate(t *testing.T, expression string) string {
	t.Helper()
	trial := runFilter(t, "may: [deny]", `const {subtle} = crypto, bytes = (text) => new TextEncoder().encode(text);
const base64 = (buffer) => new Uint8Array(buffer).toBase64({alphabet: "base64url", omitPadding: true});
export const filter = async () => { throw new Error("<" + `+expression+` + ">") };`)
	_, err := trial.Call(record(t, web), &filter.Case{})
	_, text, found := strings.Cut(fmt.Sprint(err), "Error: <")
	if !found {
		t.Fatal(err)
	}
	return text[:strings.Index(text, ">")]
}

func TestGoVerifiesWhatAScriptSigns(t *testing.T) {
	r, e := must(rsa.GenerateKey(rand.Reader, 3072)), must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))
	for alg, c := range map[jose.SignatureAlgorithm]struct {
		algorithm       string
		private, public any
	}{
		jose.RS256: {`{name: "RSASSA-PKCS1-v1_5", hash: "SHA-256"}`, r, r.Public()},
		jose.ES384: {`{name: "ECDSA", namedCurve: "P-384", hash: "SHA-384"}`, e, e.Public()},
	} {
		signed := fmt.Sprintf(`base64(bytes('{"alg": "%s"}')) + ".e30"`, alg)
		token := evaluate(t, fmt.Sprintf(`%s + "." + base64(await subtle.sign(%s, await subtle.importKey("jwk", %s, %[2]s, false, ["sign"]), bytes(%[1]s)))`,
			signed, c.algorithm, must(jose.JSONWebKey{Key: c.private}.MarshalJSON())))
		if _, err := must(jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{alg})).Verify(c.public); err != nil {
			t.Errorf("%s: %v", alg, err)
		}
	}
}

// The value is that of test case 2 in the specification of GCM.
func TestAScriptEncrypts(t *testing.T) {
	got := evaluate(t, `new Uint8Array(await subtle.encrypt({name: "AES-GCM", iv: new Uint8Array(12)},
		await subtle.importKey("raw", new Uint8Array(16), "AES-GCM", false, ["encrypt"]), new Uint8Array(16))).toHex()`)
	if want := "0388dace60b6a392f328c2b971b2fe78ab6e47d42cec13bdf53a67b21257bddf"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The host cannot interrupt an operation.
func TestNoOperationOfCryptoTakesLong(t *testing.T) {
	for request, want := range map[string]string{
		`{"op": "derive", "name": "PBKDF2", "length": 256, "iterations": 100001}`:                   "1 to 100000 expected",
		`{"op": "derive", "name": "PBKDF2", "length": 1032, "iterations": 1}`:                       "up to 1024 expected",
		`{"op": "generate", "name": "RSA-PSS"}`:                                                     "import any other",
		`{"op": "import", "jwk": {"kty": "RSA", "p": "` + strings.Repeat("A", 800) + `"}}`:          "too many bits",
		`{"op": "import", "private": true, "key": "` + strings.Repeat("A", 8000) + `"}`:             "at most 5000 expected",
		`{"op": "encrypt", "name": "AES-GCM", "key": "AAAAAAAAAAAAAAAAAAAAAA==", "input": 1000000}`: "beyond the data",
	} {
		if _, err := script.Crypto([]byte(request), nil, new(script.Signatures)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s gives %v, want %s", request, err, want)
		}
	}
}

func FuzzCrypto(f *testing.F) {
	for _, name := range []string{"AES-GCM", "AES-CBC", "AES-CTR", "RSA-OAEP", "ECDH", "HKDF", "Ed25519"} {
		for _, op := range []string{"encrypt", "decrypt", "derive", "import", "export", "sign"} {
			f.Add(fmt.Appendf(nil, `{"op": %q, "name": %q, "key": %[3]q, "iv": %[3]q, "length": 8, "input": 16}`, op, name, "AAAAAAAAAAAAAAAAAAAAAA=="), make([]byte, 64))
		}
	}
	f.Fuzz(func(_ *testing.T, request, data []byte) { _, _ = script.Crypto(request, data, new(script.Signatures)) })
}
