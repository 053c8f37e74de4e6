package artifact

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/opencontainers/go-digest"
	v1 "github.com/opencontainers/image-spec/specs-go/v1"
)

// In an OCI registry, each file of a bundle is a layer. The OCI manifest lists their
// digests, so its own digest covers all files.
const (
	ociManifest = "the OCI manifest"
	maxContents = 64 << 10
	moduleType  = "application/wasm"
	scriptType  = "text/javascript"
)

// A layer says how one file of a bundle is stored.
type layer struct {
	what, mediaType, title string
	most                   int64
	data                   *[]byte
}

func (b *Bundle) layers(isScript bool) []layer {
	code := layer{"the module", moduleType, "plugin.wasm", MaxModule, &b.Module}
	if isScript {
		code = layer{"the script", scriptType, "plugin.js", MaxModule, &b.Module}
	}
	return []layer{
		code,
		{"the manifest", "application/vnd.edgecache.manifest.v1+yaml", "plugin.yaml", MaxManifest, &b.Manifest},
		{"the signature", "application/vnd.edgecache.signature.v1", code.title + SignatureSuffix, MaxSignature, &b.Signature},
	}
}

// unpack returns the bundle that an OCI manifest with this digest lists. It opens only
// the layers of a plugin, and trusts nothing that open returns.
func unpack(contents []byte, want digest.Digest, open func(v1.Descriptor) (io.ReadCloser, error)) (Bundle, error) {
	if err := checkDigest(ociManifest, contents, want); err != nil {
		return Bundle{}, err
	}
	var listed v1.Manifest
	if err := json.Unmarshal(contents, &listed); err != nil {
		return Bundle{}, fmt.Errorf("%s: %w", ociManifest, err)
	}
	var b Bundle
	isScript := slices.ContainsFunc(listed.Layers, func(d v1.Descriptor) bool { return d.MediaType == scriptType })
	for _, l := range b.layers(isScript) {
		found := slices.DeleteFunc(slices.Clone(listed.Layers), func(d v1.Descriptor) bool { return d.MediaType != l.mediaType })
		var err error
		switch {
		case len(found) == 1:
			*l.data, err = l.read(found[0], open)
		case len(found) > 1:
			err = fmt.Errorf("it has %d layers of the type %s, one expected", len(found), l.mediaType)
		case l.mediaType == moduleType:
			err = errors.New("this is a container image or another artifact, and no plugin: a layer of the type " + moduleType + " expected, as edgecache plugin push makes it")
		}
		if err != nil {
			return Bundle{}, err
		}
	}
	return b, nil
}

func (l layer) read(stated v1.Descriptor, open func(v1.Descriptor) (io.ReadCloser, error)) ([]byte, error) {
	if !isSHA256(stated.Digest) || stated.Size < 0 {
		return nil, fmt.Errorf("%s: a size and a digest of the form sha256:… expected in %s", l.what, ociManifest)
	}
	if err := checkSize(l.what, stated.Size, l.most); err != nil {
		return nil, err
	}
	body, err := open(stated)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.what, err)
	}
	defer body.Close()
	data, err := readAtMost(l.what, body, stated.Size)
	if err != nil {
		return nil, err
	}
	return data, checkDigest(l.what, data, stated.Digest)
}

func checkDigest(what string, data []byte, want digest.Digest) error {
	if got := digest.FromBytes(data); got != want {
		return fmt.Errorf("%s has the digest %s, and %s is expected", what, got, want)
	}
	return nil
}
