package script

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/hmac"
	_ "crypto/md5" // for hashes
	"crypto/rand"
	"crypto/rsa"
	_ "crypto/sha1"
	_ "crypto/sha256"
	_ "crypto/sha512"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"strconv"
)

// A cryptoRequest is an operation of kit/crypto.js. Its fields are named as in Web Crypto.
type cryptoRequest struct {
	Op         string
	Name       string // of the key's algorithm
	Hash       string
	NamedCurve string
	Format     string // in which Key is, or is wanted
	Key        []byte // a secret, a public key as SPKI, or a private one as PKCS #8
	Private    bool
	JWK        *plainJWK

	Signature  []byte
	SaltLength int

	IV, AdditionalData, Label []byte // IV is also the counter of AES-CTR
	TagLength                 int

	Salt, Info, Public []byte
	Iterations         int
	Length             int // in bits: of what is derived, or of the counter of AES-CTR

	// Input is the length of the data if the result is to replace them. Room for it follows them.
	Input *int
}

var hashes = map[string]crypto.Hash{"SHA-1": crypto.SHA1, "SHA-256": crypto.SHA256, "SHA-384": crypto.SHA384, "SHA-512": crypto.SHA512}

// These bound the time of an operation, which the host cannot interrupt.
const (
	maxRSABits    = 8192
	maxKeyBytes   = 5000    // of a private key with that many bits
	maxIterations = 100_000 // of PBKDF2, as in Cloudflare Workers
	maxDerived    = 1024    // bits
	maxRequest    = 16 << 10
)

// Crypto runs an operation of a script's crypto.subtle, so that no cryptography is written in
// JavaScript. The engine has room for a short result only. So if the request asks for that, the
// result is written over the data, and its length is returned in digits.
func Crypto(request, data []byte, known *Signatures) ([]byte, error) {
	if len(request) > maxRequest {
		return nil, fmt.Errorf("the key and the parameters take %d bytes, at most %d expected", len(request), maxRequest)
	}
	var r cryptoRequest
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, err
	}
	if r.Input == nil {
		return r.run(request, data, known)
	}
	if *r.Input < 0 || *r.Input > len(data) {
		return nil, errors.New("the input is beyond the data")
	}
	result, err := r.run(request, data[:*r.Input], known)
	if err == nil && copy(data, result) < len(result) {
		err = errors.New("the result is longer than its room")
	}
	return strconv.AppendInt(nil, int64(len(result)), 10), err
}

// run takes the text that r was read from.
func (r *cryptoRequest) run(text, data []byte, known *Signatures) ([]byte, error) {
	if r.Op == "digest" && r.Hash == "MD5" { // for checksums, as in Cloudflare Workers
		return digest(crypto.MD5, data), nil
	}
	hash, ok := hashes[cmp.Or(r.Hash, "SHA-256")]
	if !ok {
		return nil, fmt.Errorf("the hash %.20q: SHA-1, SHA-256, SHA-384 or SHA-512 expected", r.Hash)
	}
	switch r.Op {
	case "digest":
		return digest(hash, data), nil
	case "equal":
		return strconv.AppendBool(nil, hmac.Equal(data[:len(data)/2], data[len(data)/2:])), nil
	case "sign":
		return r.sign(hash, data)
	case "verify":
		if r.Name == "HMAC" { // it costs no more than to look it up
			return strconv.AppendBool(nil, hmac.Equal(r.mac(hash, data), r.Signature)), nil
		}
		valid, err := known.check(text, data, func() (bool, error) { return r.verify(hash, data) })
		return strconv.AppendBool(nil, valid), err
	case "encrypt", "decrypt":
		return r.crypt(hash, data)
	case "derive":
		return r.derive(hash)
	case "import":
		return r.importKey()
	case "export":
		return r.exportKey()
	case "generate":
		return r.generateKey()
	}
	return nil, fmt.Errorf("no operation %.20q", r.Op)
}

func digest(hash crypto.Hash, data []byte) []byte {
	h := hash.New()
	h.Write(data)
	return h.Sum(nil)
}

func (r *cryptoRequest) mac(hash crypto.Hash, data []byte) []byte {
	mac := hmac.New(hash.New, r.Key)
	mac.Write(data)
	return mac.Sum(nil)
}

func (r *cryptoRequest) sign(hash crypto.Hash, data []byte) ([]byte, error) {
	if r.Name == "HMAC" {
		return r.mac(hash, data), nil
	}
	key, err := r.key()
	switch key := key.(type) {
	case *rsa.PrivateKey:
		if r.Name != "RSA-PSS" {
			return rsa.SignPKCS1v15(nil, key, hash, digest(hash, data))
		}
		if r.SaltLength <= 0 { // Go would take that for the longest salt
			return nil, errors.New("saltLength: more than 0 expected")
		}
		return rsa.SignPSS(rand.Reader, key, hash, digest(hash, data), &rsa.PSSOptions{SaltLength: r.SaltLength})
	case *ecdsa.PrivateKey:
		a, b, err := ecdsa.Sign(rand.Reader, key, digest(hash, data))
		if err != nil {
			return nil, err
		}
		half := coordinateSize(&key.PublicKey)
		return append(a.FillBytes(make([]byte, half)), b.FillBytes(make([]byte, half))...), nil
	case ed25519.PrivateKey:
		return ed25519.Sign(key, data), nil
	}
	return nil, cmp.Or(err, errors.New("a private key expected"))
}

func coordinateSize(key *ecdsa.PublicKey) int { return (key.Params().BitSize + 7) / 8 }

func (r *cryptoRequest) verify(hash crypto.Hash, data []byte) (bool, error) {
	key, err := r.key()
	switch key := key.(type) {
	case *rsa.PublicKey:
		if r.Name == "RSA-PSS" {
			return rsa.VerifyPSS(key, hash, digest(hash, data), r.Signature, &rsa.PSSOptions{SaltLength: r.SaltLength}) == nil, nil
		}
		return rsa.VerifyPKCS1v15(key, hash, digest(hash, data), r.Signature) == nil, nil
	case *ecdsa.PublicKey:
		half := coordinateSize(key)
		if len(r.Signature) != 2*half {
			return false, nil
		}
		return ecdsa.Verify(key, digest(hash, data), new(big.Int).SetBytes(r.Signature[:half]), new(big.Int).SetBytes(r.Signature[half:])), nil
	case ed25519.PublicKey:
		return ed25519.Verify(key, data, r.Signature), nil
	}
	return false, cmp.Or(err, errors.New("a public key expected"))
}
