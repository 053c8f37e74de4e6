package artifact

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/opencontainers/image-spec/specs-go"
	v1 "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/content"

	"github.com/edgecache/edgecache/plugins/script"
)

const (
	artifactType = "application/vnd.edgecache.plugin.v1"
	configType   = "application/vnd.wasm.config.v0+json"
	config       = `{"architecture":"wasm","os":"wasip1"}`
)

// Push puts a bundle at oci://host/name:tag, and returns that with the digest. The digest
// depends on the bytes of the files alone, not on their names or on the time.
func Push(ctx context.Context, b Bundle, target string, o Options) (string, error) {
	if p, err := parse(target); !IsOCI(target) || err == nil && p.digest != "" {
		return "", fmt.Errorf("%s: oci://host/name:tag expected, without a digest", Shown(target))
	}
	blobs, contents, err := pack(b)
	if err != nil {
		return "", err
	}
	err = talk(ctx, target, o, func(ctx context.Context, s *session) error {
		repository := s.repository()
		for _, blob := range blobs {
			if err := repository.Blobs().Push(ctx, blob.Descriptor, bytes.NewReader(blob.data)); err != nil {
				return err
			}
		}
		return repository.PushReference(ctx, content.NewDescriptorFromBytes(v1.MediaTypeImageManifest, contents), bytes.NewReader(contents), s.reference.Reference)
	})
	if err != nil {
		return "", err
	}
	return pinned(target, contents), nil
}

type blob struct {
	v1.Descriptor
	data []byte
}

// pack returns the blobs of a bundle, and the OCI manifest that lists them.
func pack(b Bundle) (blobs []blob, contents []byte, err error) {
	listed := v1.Manifest{
		Versioned: specs.Versioned{SchemaVersion: 2}, MediaType: v1.MediaTypeImageManifest, ArtifactType: artifactType,
		Config: content.NewDescriptorFromBytes(configType, []byte(config)),
	}
	blobs = []blob{{listed.Config, []byte(config)}}
	for _, l := range b.layers(script.Is(b.Module)) {
		if *l.data == nil {
			continue
		}
		d := content.NewDescriptorFromBytes(l.mediaType, *l.data)
		d.Annotations = map[string]string{v1.AnnotationTitle: l.title} // other tools save a layer under its title
		err = errors.Join(err, checkSize(l.what, d.Size, l.most))
		listed.Layers, blobs = append(listed.Layers, d), append(blobs, blob{d, *l.data})
	}
	if err != nil {
		return nil, nil, err
	}
	contents, err = json.Marshal(listed)
	return blobs, contents, err
}
