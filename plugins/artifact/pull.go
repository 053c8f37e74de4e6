package artifact

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/opencontainers/go-digest"
	v1 "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/errdef"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/errcode"
)

// A Download is a bundle that came from a server.
type Download struct {
	Bundle
	// Source is the source with its digest, if it is in an OCI registry.
	Source string

	contents []byte // the OCI manifest, which lists the layers; nil: the source is a URL
}

// Pull downloads a remote source. pin is the SHA-256 hash that the module must have, in
// hex, or "".
//
// For a URL, the signature is at the same path with .sig. The manifest must be in the
// module, because no hash would cover a file beside it.
func Pull(ctx context.Context, source, pin string, o Options) (Download, error) {
	d := Download{Source: source}
	err := talk(ctx, source, o, func(ctx context.Context, s *session) (err error) {
		if s.url != nil {
			d.Bundle, err = s.pullURL(ctx)
		} else if d.contents, d.Bundle, err = s.pullOCI(ctx); err == nil {
			d.Source = pinned(source, d.contents)
		}
		if err != nil {
			return err
		}
		return CheckHash(d.Module, pin)
	})
	if err != nil {
		return Download{}, err
	}
	return d, nil
}

// CheckHash returns an error unless a module has the SHA-256 hash pin, or pin is "".
func CheckHash(module []byte, pin string) error {
	if pin == "" {
		return nil
	}
	if sum := digest.FromBytes(module).Encoded(); !strings.EqualFold(pin, sum) {
		return fmt.Errorf("its sha256 is %s, and %s is expected", sum, pin)
	}
	return nil
}

func pinned(source string, contents []byte) string {
	name, _, _ := strings.Cut(source, "@")
	return name + "@" + digest.FromBytes(contents).String()
}

func (s *session) repository() *remote.Repository {
	return &remote.Repository{Client: s.client, Reference: s.reference, PlainHTTP: s.options.isPlain(s.host), MaxMetadataBytes: maxContents}
}

func (s *session) pullOCI(ctx context.Context) (contents []byte, b Bundle, err error) {
	repository := s.repository()
	stated, body, err := repository.FetchReference(ctx, s.reference.Reference)
	if errors.Is(err, errdef.ErrNotFound) {
		return nil, b, errors.New("the registry has no such name, tag or digest")
	} else if err != nil {
		return nil, b, err
	}
	defer body.Close()
	if err := checkSize(ociManifest, stated.Size, maxContents); err != nil {
		return nil, b, err
	}
	if contents, err = readAtMost(ociManifest, body, maxContents); err != nil {
		return nil, b, err
	}
	if s.digest != "" {
		stated.Digest = s.digest
	}
	b, err = unpack(contents, stated.Digest, func(layer v1.Descriptor) (io.ReadCloser, error) { return repository.Blobs().Fetch(ctx, layer) })
	return contents, b, err
}

func (s *session) pullURL(ctx context.Context) (b Bundle, err error) {
	if b.Module, err = s.get(ctx, "the module", s.url, MaxModule); err != nil {
		return b, err
	}
	beside := *s.url
	if beside.Path += SignatureSuffix; beside.RawPath != "" {
		beside.RawPath += SignatureSuffix
	}
	b.Signature, err = s.get(ctx, "the signature", &beside, MaxSignature)
	// Object stores answer 400 or 403 for a file that is not there.
	if refusal, ok := errors.AsType[*errcode.ErrorResponse](err); ok && refusal.StatusCode >= http.StatusBadRequest && refusal.StatusCode <= http.StatusNotFound {
		return b, nil
	}
	return b, err
}

func (s *session) get(ctx context.Context, what string, u *url.URL, most int64) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, &errcode.ErrorResponse{Method: req.Method, URL: resp.Request.URL, StatusCode: resp.StatusCode}
	}
	if err := checkSize(what, resp.ContentLength, most); err != nil {
		return nil, err
	}
	return readAtMost(what, resp.Body, most)
}
