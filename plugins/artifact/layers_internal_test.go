package artifact

import (
	"bytes"
	"io"
	"testing"

	"github.com/opencontainers/go-digest"
	v1 "github.com/opencontainers/image-spec/specs-go/v1"
)

func FuzzUnpackReturnsAModuleOrAnError(f *testing.F) {
	module := []byte("module")
	_, contents, err := pack(Bundle{Module: module, Manifest: module, Signature: module})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(contents)
	f.Fuzz(func(t *testing.T, contents []byte) {
		b, err := unpack(contents, digest.FromBytes(contents), func(d v1.Descriptor) (io.ReadCloser, error) {
			if d.Size > MaxModule || !isSHA256(d.Digest) {
				t.Errorf("%+v is opened", d)
			}
			return io.NopCloser(bytes.NewReader(module)), nil
		})
		if err == nil && !bytes.Equal(b.Module, module) {
			t.Errorf("the module is %q", b.Module)
		}
	})
}
