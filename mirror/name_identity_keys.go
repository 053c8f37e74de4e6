package mirror

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"math/big"
	"slices"
	"strings"
	"sync"
	"time"

	"filippo.io/nistec"
)

// No setting tells the node who signs the tokens of an identity header. But a signature of ES256 verifies with two
// public keys, which can be recovered from it (SEC 1, section 4.1.6). One is the signer's. The other differs
// for each token, and only the signer could sign with it. So two tokens have one signer if they share a key.

const (
	keySeparator = "."
	// unsigned stands for the key of a token that nobody can verify. An origin that takes one checks no signature.
	unsigned = "none"
	// A signature of ES256 has 86 characters, and the other encodings that a lenient origin may take have no fewer than this.
	shortestSignature = 80
	scalarSize        = 32
	// mostTokens bounds [TokenKeys], which then takes about 2 MiB.
	mostTokens = 4 << 10
)

// TokenKeys has the keys of recent tokens, so that only a token's first request pays for the curve
// arithmetic. Its zero value is ready, and it is safe for concurrent use.
type TokenKeys struct {
	mu     sync.Mutex // protects the fields below
	tokens map[[sha256.Size]byte]knownToken
	pairs  map[string]string // by each key, both keys of the first token that has had it
}

type knownToken struct {
	keys    string
	expires float64 // in Unix time; 0: never
}

// of returns what the name of a request shows of its token's keys, or "" if the token has entries of its own.
// An expired one has, or whoever found it in a log could read and withdraw those of its user.
func (k *TokenKeys) of(token string) string {
	digest := sha256.Sum256([]byte(token))
	k.mu.Lock()
	t, known := k.tokens[digest]
	k.mu.Unlock()
	if !known {
		keys, expires := keysOf(token)
		t = k.add(digest, keys, expires)
	}
	if t.expires != 0 && t.expires <= float64(time.Now().Unix()) {
		return ""
	}
	return t.keys
}

// add notes only the signer's key if an earlier token shows which that is. So all later tokens have one name.
func (k *TokenKeys) add(digest [sha256.Size]byte, keys []string, expires float64) knownToken {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.tokens == nil || len(k.tokens) == mostTokens {
		k.tokens, k.pairs = map[[sha256.Size]byte]knownToken{}, map[string]string{}
	}
	both := strings.Join(keys, keySeparator)
	t := knownToken{both, expires}
	for _, key := range keys {
		if first, seen := k.pairs[key]; !seen {
			k.pairs[key] = both
		} else if first != both {
			t.keys = key
		}
	}
	k.tokens[digest] = t
	return t
}

// shareKey compares two results of [TokenKeys.of].
func shareKey(a, b string) bool {
	others := strings.Split(b, keySeparator)
	return slices.ContainsFunc(strings.Split(a, keySeparator), func(key string) bool { return slices.Contains(others, key) })
}

// keysOf returns digests of the keys with which a token verifies. It returns none for a token
// that names no user, or whose algorithm does not tell its signer.
func keysOf(token string) (keys []string, expires float64) {
	var header struct{ Alg string }
	var claims struct{ Exp float64 }
	parts := strings.Split(token, ".")
	if userOf(token) == token || !decodePart(parts[0], &header) || !decodePart(parts[1], &claims) {
		return nil, 0
	}
	signature, err := base64.RawURLEncoding.DecodeString(parts[2])
	switch {
	case header.Alg != "ES256":
		return nil, 0
	case len(parts[2]) < shortestSignature:
		return []string{unsigned}, 0
	case err != nil, len(signature) != 2*scalarSize:
		return nil, 0
	}
	return recoverKeys(sha256.Sum256([]byte(parts[0]+"."+parts[1])), signature), claims.Exp
}

func decodePart(part string, into any) bool {
	text, err := base64.RawURLEncoding.DecodeString(part)
	return err == nil && json.Unmarshal(text, into) == nil
}

// recoverKeys computes (s·R − hash·G) / r for both points R whose x is r. A key counts only if crypto/ecdsa agrees.
func recoverKeys(hash [sha256.Size]byte, signature []byte) (keys []string) {
	order := elliptic.P256().Params().N
	r, s := new(big.Int).SetBytes(signature[:scalarSize]), new(big.Int).SetBytes(signature[scalarSize:])
	inverse := new(big.Int).ModInverse(r, order)
	point, err := nistec.NewP256Point().SetBytes(append([]byte{2}, signature[:scalarSize]...))
	if inverse == nil || err != nil {
		return nil
	}
	overR := func(n *big.Int) []byte {
		product := new(big.Int).Mul(n, inverse)
		return product.Mod(product, order).FillBytes(make([]byte, scalarSize))
	}
	// The multiplications fail only for a scalar of another length.
	ofHash, _ := nistec.NewP256Point().ScalarBaseMult(overR(new(big.Int).Neg(new(big.Int).SetBytes(hash[:]))))
	ofPoint, _ := nistec.NewP256Point().ScalarMult(point, overR(s))
	for _, p := range []*nistec.P256Point{ofPoint, nistec.NewP256Point().Negate(ofPoint)} {
		encoded := nistec.NewP256Point().Add(p, ofHash).Bytes()
		if key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), encoded); err == nil && ecdsa.Verify(key, hash[:], r, s) {
			digest := sha256.Sum256(encoded)
			keys = append(keys, hex.EncodeToString(digest[:signatureSize]))
		}
	}
	slices.Sort(keys)
	return keys
}
