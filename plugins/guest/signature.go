package guest

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
)

func publicKey(text string) (ed25519.PublicKey, error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(b) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("%q: an ed25519 public key, 32 bytes in base64, expected", text)
	}
	return b, nil
}

const signatureSuffix = artifact.SignatureSuffix

// signedForm is the first line of what is signed: the next two lines are the SHA-256 of
// the module and of its manifest. The signature file has the three lines, and the
// signature in base64 as its fourth. No module begins with this line, so that neither
// form of signature can be taken for the other.
const signedForm = "edgecache plugin signature: sha256 of module and manifest"

// statement returns what is signed of a plugin. The module's hash covers a manifest that
// is in the module, for which the second hash is that of nothing.
func statement(binary, manifest []byte) string {
	if isWithin(manifest, binary) {
		manifest = nil
	}
	return fmt.Sprintf("%s\n%x\n%x\n", signedForm, sha256.Sum256(binary), sha256.Sum256(manifest))
}

// Sign writes the signature of a module and its manifest beside the module, and returns
// the signature's path. The manifest is found as [Load] does.
func Sign(path, manifest string, key ed25519.PrivateKey) (string, error) {
	binary, err := readSignable(path)
	if err != nil {
		return "", err
	}
	text, from, err := manifestText(path, manifest, binary)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if _, err := parseManifestOf(binary, text); err != nil {
		return "", fmt.Errorf("%s: %w", from, err)
	}
	signed := statement(binary, text)
	return writeSignature(path, signed+encodedSignature(key, []byte(signed)))
}

// SignModule writes the signature of a module alone, which is all that nodes without
// the form of [Sign] accept.
func SignModule(path string, key ed25519.PrivateKey) (string, error) {
	binary, err := readSignable(path)
	if err != nil {
		return "", err
	}
	return writeSignature(path, encodedSignature(key, binary))
}

func readSignable(path string) ([]byte, error) {
	if builtin.Is(path) {
		return nil, fmt.Errorf("%s is a part of the program, and runs without a signature; the path of a .wasm or .js file expected", path)
	}
	if artifact.IsRemote(path) {
		return nil, errors.New("a plugin is signed before it is shipped; the path of a .wasm or .js file expected")
	}
	return os.ReadFile(path)
}

func encodedSignature(key ed25519.PrivateKey, message []byte) string {
	return base64.StdEncoding.EncodeToString(ed25519.Sign(key, message)) + "\n"
}

func writeSignature(path, text string) (string, error) {
	return path + signatureSuffix, os.WriteFile(path+signatureSuffix, []byte(text), 0o644)
}

// PublicText returns a public key in the form that [Options.Trust] has.
func PublicText(key ed25519.PrivateKey) string {
	return base64.StdEncoding.EncodeToString(key.Public().(ed25519.PublicKey))
}

// A vouched says what a trusted key signed.
type vouched int

const (
	nothingSigned vouched = iota
	moduleSigned
	pluginSigned // module and manifest
)

// vouch returns an error if nobody vouches for a plugin although Options.Require
// demands it. If there is a signature, it must be valid in any case.
func (o *Options) vouch(f *found) (vouched, error) {
	signed, err := o.signed(f.signatureFrom, f.Bundle)
	switch {
	case err != nil:
		return nothingSigned, err
	case o.Require == "signature" && signed == nothingSigned:
		return nothingSigned, fmt.Errorf("plugins.require is signature, and %s is not there: edgecache plugin sign makes it", f.signatureFrom)
	case o.Require == "digest" && signed == nothingSigned && !f.pinned:
		return nothingSigned, errors.New("plugins.require is digest: a sha256 of the module in the configuration, or a signature, expected")
	}
	return signed, nil
}

// vouchBuiltin is vouch for a built-in plugin. Its module and its own manifest are
// parts of the program, which checks the signatures, so they need none. A manifest
// from a file is not, and there is no place for its signature.
func (o *Options) vouchBuiltin(manifest string) error {
	if manifest != "" && o.Require == "signature" {
		return fmt.Errorf("plugins.require is signature, and nobody has signed the manifest %s: leave it out, or sign a copy of the plugin (edgecache plugin new --from)", manifest)
	}
	return nil
}

// signed returns what a trusted key signed of a plugin. If no keys are
// trusted, it ignores signatures.
func (o *Options) signed(path string, b artifact.Bundle) (vouched, error) {
	if len(o.Trust) == 0 || b.Signature == nil {
		return nothingSigned, nil
	}
	said, signature := parseSignature(b.Signature)
	if len(signature) != ed25519.SignatureSize {
		return nothingSigned, fmt.Errorf("%s: an ed25519 signature, 64 bytes or those in base64, expected", path)
	}
	if said == "" {
		return moduleSigned, o.verify(path, b.Module, signature)
	}
	if err := o.verify(path, []byte(said), signature); err != nil {
		return nothingSigned, err
	}
	if found := statement(b.Module, b.Manifest); said != found {
		what := "module"
		if module := found[:len(signedForm)+1+2*sha256.Size]; strings.HasPrefix(said, module) {
			what = "manifest"
		}
		return nothingSigned, fmt.Errorf("%s: the %s is not the one that was signed: edgecache plugin sign signs it, if the change is yours", path, what)
	}
	return pluginSigned, nil
}

// parseSignature returns the signature that a file has, nil if it has none, and the
// [statement] that was signed. Without a statement the signature is of the module's bytes.
func parseSignature(text []byte) (said string, signature []byte) {
	if len(text) == ed25519.SignatureSize {
		return "", text
	}
	encoded := string(textfile.LineFeeds(textfile.Decode(text)))
	if lines := strings.SplitAfterN(encoded, "\n", 4); len(lines) == 4 && lines[0] == signedForm+"\n" {
		said, encoded = strings.Join(lines[:3], ""), lines[3]
	}
	signature, err := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded))
	if err != nil {
		return "", nil
	}
	return said, signature
}

// verify returns an error unless a trusted key made a signature of a message.
func (o *Options) verify(path string, message, signature []byte) error {
	for _, text := range o.Trust {
		if key, err := publicKey(text); err == nil && ed25519.Verify(key, message, signature) {
			return nil
		}
	}
	return fmt.Errorf("%s: no key of plugins.trust made this signature of these bytes", path)
}
