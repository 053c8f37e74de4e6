package guest

import (
	"crypto/ed25519"
	"fmt"

	"github.com/edgecache/edgecache/plugins/artifact"
)

// Pack returns the files of a local plugin, to be shipped. The manifest is found as
// [Load] does. Pack refuses a plugin that does not load, and a signature of other files,
// because nodes would refuse them later.
func Pack(path, manifest string) (artifact.Bundle, error) {
	b, err := artifact.Read(path, manifest)
	if err != nil {
		return b, err
	}
	if _, err := (&Cache{}).LoadBundle(path, b, ""); err != nil {
		return b, err
	}
	if isWithin(b.Manifest, b.Module) {
		b.Manifest = nil // a second copy would change the digest of the same plugin
	}
	said, signature := parseSignature(b.Signature)
	if b.Signature != nil && (len(signature) != ed25519.SignatureSize || said != "" && said != statement(b.Module, b.Manifest)) {
		return b, fmt.Errorf("%s is no signature of this module and manifest: edgecache plugin sign makes a new one", path+signatureSuffix)
	}
	return b, nil
}
