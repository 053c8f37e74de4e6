package script

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/hkdf"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/rsa"
	"crypto/subtle"
	"errors"
	"fmt"
	"math/big"
	"slices"
)

var errDecryption = errors.New("the data cannot be decrypted with this key and these parameters")

// crypt encrypts or decrypts.
func (r *cryptoRequest) crypt(hash crypto.Hash, data []byte) ([]byte, error) {
	if r.Name == "RSA-OAEP" {
		return r.oaep(hash, data)
	}
	block, err := aes.NewCipher(r.Key)
	switch {
	case err != nil:
		return nil, err
	case r.Name == "AES-GCM":
		return r.gcm(block, data)
	case len(r.IV) != aes.BlockSize:
		return nil, fmt.Errorf("the iv or counter has %d bytes, %d expected", len(r.IV), aes.BlockSize)
	case r.Name == "AES-CBC":
		return r.cbc(block, data)
	}
	return r.ctr(block, data)
}

func (r *cryptoRequest) oaep(hash crypto.Hash, data []byte) ([]byte, error) {
	key, err := r.key()
	if public, ok := key.(*rsa.PublicKey); ok && r.Op == "encrypt" {
		return rsa.EncryptOAEP(hash.New(), rand.Reader, public, data, r.Label)
	}
	if private, ok := key.(*rsa.PrivateKey); ok && r.Op == "decrypt" {
		return rsa.DecryptOAEP(hash.New(), nil, private, data, r.Label)
	}
	return nil, cmp.Or(err, errors.New("a public key encrypts, and a private one decrypts"))
}

func (r *cryptoRequest) gcm(block cipher.Block, data []byte) ([]byte, error) {
	const usualIV, usualTag = 12, 128
	var aead cipher.AEAD
	var err error
	switch tag := cmp.Or(r.TagLength, usualTag); {
	case tag == usualTag:
		aead, err = cipher.NewGCMWithNonceSize(block, len(r.IV))
	case len(r.IV) == usualIV && tag%8 == 0:
		aead, err = cipher.NewGCMWithTagSize(block, tag/8)
	default:
		err = errors.New("tagLength: 128 expected, or 96 to 120 with an iv of 12 bytes")
	}
	if err != nil {
		return nil, err
	}
	if r.Op == "encrypt" {
		return aead.Seal(nil, r.IV, data, r.AdditionalData), nil
	}
	plain, err := aead.Open(nil, r.IV, data, r.AdditionalData)
	if err != nil {
		return nil, errDecryption
	}
	return plain, nil
}

// cbc pads as PKCS #7 does.
func (r *cryptoRequest) cbc(block cipher.Block, data []byte) ([]byte, error) {
	if r.Op == "encrypt" {
		pad := aes.BlockSize - len(data)%aes.BlockSize
		out := slices.Concat(data, bytes.Repeat([]byte{byte(pad)}, pad))
		cipher.NewCBCEncrypter(block, r.IV).CryptBlocks(out, out)
		return out, nil
	}
	if len(data) == 0 || len(data)%aes.BlockSize != 0 {
		return nil, errDecryption
	}
	out := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, r.IV).CryptBlocks(out, data)
	last := out[len(out)-1]
	pad := min(max(int(last), 1), aes.BlockSize)
	if subtle.ConstantTimeCompare(out[len(out)-pad:], bytes.Repeat([]byte{byte(pad)}, pad)) == 0 {
		return nil, errDecryption
	}
	return out[:len(out)-pad], nil
}

// ctr counts in the last Length bits only, where Go would carry into the others.
func (r *cryptoRequest) ctr(block cipher.Block, data []byte) ([]byte, error) {
	if r.Length < 1 || r.Length > 8*aes.BlockSize {
		return nil, errors.New("length: 1 to 128 bits expected")
	}
	blocks := big.NewInt(int64(len(data)+aes.BlockSize-1) / aes.BlockSize)
	values, counter := new(big.Int).Lsh(big.NewInt(1), uint(r.Length)), new(big.Int).SetBytes(r.IV)
	if blocks.Cmp(values) > 0 {
		return nil, errors.New("the counter would repeat: a greater length expected")
	}
	begin := new(big.Int).Mod(counter, values)
	out, wraps := make([]byte, len(data)), len(data)
	if left := new(big.Int).Sub(values, begin); left.Cmp(blocks) < 0 {
		wraps = int(left.Int64()) * aes.BlockSize
	}
	cipher.NewCTR(block, r.IV).XORKeyStream(out, data[:wraps])
	cipher.NewCTR(block, counter.Sub(counter, begin).FillBytes(make([]byte, aes.BlockSize))).XORKeyStream(out[wraps:], data[wraps:])
	return out, nil
}

func (r *cryptoRequest) derive(hash crypto.Hash) ([]byte, error) {
	switch {
	case r.Length < 0 || r.Length > maxDerived || r.Length%8 != 0:
		return nil, fmt.Errorf("the length is %d bits, a multiple of 8 up to %d expected", r.Length, maxDerived)
	case r.Name == "ECDH":
		return r.agree()
	case r.Name == "HKDF":
		return hkdf.Key(hash.New, r.Key, r.Salt, string(r.Info), r.Length/8)
	case r.Iterations < 1 || r.Iterations > maxIterations:
		return nil, fmt.Errorf("iterations: %d, 1 to %d expected", r.Iterations, maxIterations)
	}
	return pbkdf2.Key(hash.New, string(r.Key), r.Salt, r.Iterations, r.Length/8)
}

// agree returns the secret that the key shares with Public, or its first Length bits.
func (r *cryptoRequest) agree() ([]byte, error) {
	own, ownErr := r.key()
	other, otherErr := (&cryptoRequest{Name: r.Name, NamedCurve: r.NamedCurve, Key: r.Public}).key()
	private, isPrivate := own.(*ecdsa.PrivateKey)
	public, isPublic := other.(*ecdsa.PublicKey)
	if !isPrivate || !isPublic {
		return nil, cmp.Or(ownErr, otherErr, errors.New("a private key and a public one expected"))
	}
	a, ownErr := private.ECDH()
	b, otherErr := public.ECDH()
	if err := cmp.Or(ownErr, otherErr); err != nil {
		return nil, err
	}
	secret, err := a.ECDH(b)
	if err != nil || r.Length > 8*len(secret) {
		return nil, cmp.Or(err, fmt.Errorf("the curve gives %d bits", 8*len(secret)))
	}
	return secret[:cmp.Or(r.Length/8, len(secret))], nil
}
