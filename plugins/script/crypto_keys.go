package script

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/go-jose/go-jose/v4"
)

// A plainJWK leaves out the certificates of a key, which would take long to check.
type plainJWK struct {
	Kty string `json:"kty"`
	Crv string `json:"crv,omitempty"`
	N   string `json:"n,omitempty"`
	E   string `json:"e,omitempty"`
	X   string `json:"x,omitempty"`
	Y   string `json:"y,omitempty"`
	D   string `json:"d,omitempty"`
	P   string `json:"p,omitempty"`
	Q   string `json:"q,omitempty"`
}

var curves = map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()}

var errCurve = errors.New("namedCurve: P-256, P-384 or P-521 expected")

// An importedKey is what the kit keeps of a key that is not a secret.
type importedKey struct {
	Key           []byte `json:"key"`
	Private       bool   `json:"private"`
	ModulusLength int    `json:"modulusLength,omitempty"`
}

func (r *cryptoRequest) importKey() ([]byte, error) {
	key, err := r.key()
	if err != nil {
		return nil, err
	}
	return json.Marshal(imported(key))
}

// imported takes only keys that [cryptoRequest.key] may return, all of which x509 can write.
func imported(key any) (k importedKey) {
	if _, k.Private = key.(crypto.Signer); k.Private {
		k.Key, _ = x509.MarshalPKCS8PrivateKey(key)
	} else {
		k.Key, _ = x509.MarshalPKIXPublicKey(key)
	}
	if public, ok := publicOf(key).(*rsa.PublicKey); ok {
		k.ModulusLength = public.N.BitLen()
	}
	return k
}

func publicOf(key any) any {
	if private, ok := key.(crypto.Signer); ok {
		return private.Public()
	}
	return key
}

// key returns the request's key, if that fits its algorithm.
func (r *cryptoRequest) key() (any, error) {
	key, err := r.parseKey()
	if err != nil {
		return nil, fmt.Errorf("the key cannot be read: %w", err)
	}
	fits := false
	switch public := publicOf(key).(type) {
	case *rsa.PublicKey:
		if public.N.BitLen() > maxRSABits {
			return nil, fmt.Errorf("the key has %d bits, at most %d expected", public.N.BitLen(), maxRSABits)
		}
		fits = slices.Contains([]string{"RSASSA-PKCS1-v1_5", "RSA-PSS", "RSA-OAEP"}, r.Name)
	case *ecdsa.PublicKey:
		fits = (r.Name == "ECDSA" || r.Name == "ECDH") && r.NamedCurve == public.Params().Name
	case ed25519.PublicKey:
		fits = r.Name == "Ed25519"
	}
	if !fits {
		return nil, errors.New("the key does not fit: one of RSASSA-PKCS1-v1_5, RSA-PSS, RSA-OAEP, ECDSA, ECDH or Ed25519 expected, as the algorithm names it")
	}
	return key, nil
}

func (r *cryptoRequest) parseKey() (any, error) {
	isRaw := r.Op == "import" && r.Format == "raw"
	switch {
	case r.JWK != nil:
		return r.JWK.parse()
	case len(r.Key) > maxKeyBytes:
		return nil, fmt.Errorf("it has %d bytes, at most %d expected", len(r.Key), maxKeyBytes)
	case r.Private:
		return x509.ParsePKCS8PrivateKey(r.Key)
	case !isRaw:
		return x509.ParsePKIXPublicKey(r.Key)
	case r.Name == "Ed25519" && len(r.Key) == ed25519.PublicKeySize:
		return ed25519.PublicKey(r.Key), nil
	case curves[r.NamedCurve] != nil:
		return ecdsa.ParseUncompressedPublicKey(curves[r.NamedCurve], r.Key)
	}
	return nil, errors.New("raw: a public key of Ed25519, or a point on P-256, P-384 or P-521, expected")
}

func (k *plainJWK) parse() (any, error) {
	const mostDigits = maxRSABits/6 + 3 // in base64
	if max(len(k.N), len(k.D), 2*len(k.P)-4, 2*len(k.Q)-4) > mostDigits {
		return nil, fmt.Errorf("it has too many bits, at most %d expected", maxRSABits)
	}
	var jwk jose.JSONWebKey
	text, _ := json.Marshal(k) // strings cannot fail
	err := jwk.UnmarshalJSON(text)
	if private, ok := jwk.Key.(*rsa.PrivateKey); ok {
		private.Precompute()
	}
	return jwk.Key, err
}

// exportKey returns the key as a JWK, or a public one as raw bytes. The kit has the other formats.
func (r *cryptoRequest) exportKey() ([]byte, error) {
	key, err := r.key()
	if err == nil && r.Format == "jwk" {
		return jose.JSONWebKey{Key: key}.MarshalJSON()
	}
	switch key := key.(type) {
	case *ecdsa.PublicKey:
		return key.Bytes()
	case ed25519.PublicKey:
		return key, nil
	}
	return nil, cmp.Or(err, errors.New("raw: a secret, or a public key of ECDSA, ECDH or Ed25519, expected"))
}

// generateKey returns a private key and its public one.
func (r *cryptoRequest) generateKey() ([]byte, error) {
	var key crypto.Signer
	var err error
	switch curve := curves[r.NamedCurve]; {
	case r.Name == "Ed25519":
		_, key, err = ed25519.GenerateKey(nil)
	case r.Name != "ECDSA" && r.Name != "ECDH": // the search for primes has no bound
		err = errors.New("a script generates keys of AES, HMAC, ECDSA, ECDH and Ed25519; import any other")
	case curve == nil:
		err = errCurve
	default:
		key, err = ecdsa.GenerateKey(curve, rand.Reader)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal([]importedKey{imported(key), imported(key.Public())})
}
