package script

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rsa"
	_ "crypto/sha1" // for hashes
	_ "crypto/sha256"
	_ "crypto/sha512"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"strconv"

	"github.com/go-jose/go-jose/v4"
)

// A cryptoRequest is an operation of kit/crypto.js.
type cryptoRequest struct {
	Op         string // digest, import, sign, verify
	Name       string // of the key's algorithm, as Web Crypto has it
	Hash       string
	NamedCurve string
	SaltLength int
	Key        []byte // the secret of an HMAC, or a public key as SPKI
	JWK        *publicJWK
	Signature  []byte
}

// A publicJWK leaves out the certificates and primes of a key, which would take long to check.
type publicJWK struct {
	Kty string `json:"kty"`
	Crv string `json:"crv,omitempty"`
	N   string `json:"n,omitempty"`
	E   string `json:"e,omitempty"`
	X   string `json:"x,omitempty"`
	Y   string `json:"y,omitempty"`
	D   string `json:"d,omitempty"`
}

var hashes = map[string]crypto.Hash{"SHA-1": crypto.SHA1, "SHA-256": crypto.SHA256, "SHA-384": crypto.SHA384, "SHA-512": crypto.SHA512}

// These bound the time of an operation, which the host cannot interrupt.
const (
	maxRSABits = 8192
	maxRequest = 16 << 10
)

// Crypto runs an operation of a script's crypto.subtle, so that no cryptography is written in
// JavaScript. The result is a hash, the bits of an imported RSA key in digits, or "true" for a
// valid signature.
func Crypto(request, data []byte) ([]byte, error) {
	if len(request) > maxRequest {
		return nil, fmt.Errorf("the key and the signature take %d bytes, at most %d expected", len(request), maxRequest)
	}
	var r cryptoRequest
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, err
	}
	hash, ok := hashes[cmp.Or(r.Hash, "SHA-256")]
	if !ok {
		return nil, fmt.Errorf("the hash %.20q: SHA-1, SHA-256, SHA-384 or SHA-512 expected", r.Hash)
	}
	if r.Op == "digest" {
		return digest(hash, data), nil
	}
	if r.Name == "HMAC" {
		mac := hmac.New(hash.New, r.Key)
		mac.Write(data)
		if r.Op == "sign" {
			return mac.Sum(nil), nil
		}
		return strconv.AppendBool(nil, hmac.Equal(mac.Sum(nil), r.Signature)), nil
	}
	key, err := r.publicKey()
	if err != nil {
		return nil, err
	}
	if r.Op == "verify" {
		return strconv.AppendBool(nil, r.verify(key, hash, data)), nil
	}
	if key, ok := key.(*rsa.PublicKey); ok {
		return strconv.AppendInt(nil, int64(key.N.BitLen()), 10), nil
	}
	return nil, nil
}

func digest(hash crypto.Hash, data []byte) []byte {
	h := hash.New()
	h.Write(data)
	return h.Sum(nil)
}

// publicKey returns the request's key, if that fits its algorithm.
func (r *cryptoRequest) publicKey() (key any, err error) {
	switch {
	case r.JWK == nil:
		key, err = x509.ParsePKIXPublicKey(r.Key)
	case r.JWK.D != "":
		err = errors.New("it is private, and a public one is expected")
	default:
		var jwk jose.JSONWebKey
		public, _ := json.Marshal(r.JWK) // strings cannot fail
		err = jwk.UnmarshalJSON(public)
		key = jwk.Key
	}
	if err != nil {
		return nil, fmt.Errorf("the key cannot be read: %w", err)
	}
	fits := false
	switch key := key.(type) {
	case *rsa.PublicKey:
		if key.N.BitLen() > maxRSABits {
			return nil, fmt.Errorf("the key has %d bits, at most %d expected", key.N.BitLen(), maxRSABits)
		}
		fits = r.Name == "RSASSA-PKCS1-v1_5" || r.Name == "RSA-PSS"
	case *ecdsa.PublicKey:
		fits = r.Name == "ECDSA" && r.NamedCurve == key.Params().Name
	case ed25519.PublicKey:
		fits = r.Name == "Ed25519"
	}
	if !fits {
		return nil, errors.New("the key does not fit: a public key of RSASSA-PKCS1-v1_5, RSA-PSS, ECDSA or Ed25519 expected, as the algorithm names it")
	}
	return key, nil
}

func (r *cryptoRequest) verify(key any, hash crypto.Hash, data []byte) bool {
	switch key := key.(type) {
	case *rsa.PublicKey:
		if r.Name == "RSA-PSS" {
			return rsa.VerifyPSS(key, hash, digest(hash, data), r.Signature, &rsa.PSSOptions{SaltLength: r.SaltLength}) == nil
		}
		return rsa.VerifyPKCS1v15(key, hash, digest(hash, data), r.Signature) == nil
	case *ecdsa.PublicKey:
		half := (key.Params().BitSize + 7) / 8
		if len(r.Signature) != 2*half {
			return false
		}
		return ecdsa.Verify(key, digest(hash, data), new(big.Int).SetBytes(r.Signature[:half]), new(big.Int).SetBytes(r.Signature[half:]))
	case ed25519.PublicKey:
		return ed25519.Verify(key, data, r.Signature)
	}
	return false
}
