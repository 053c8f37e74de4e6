package main

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// nobody is the number of the user in the image. It has no rights anywhere else.
const nobody = 65532

const stateDir = "/var/lib/edgecache"

// writeImage writes an image for containers that has nothing but the program and
// what it needs. `docker load` and `podman load` take the file.
func (r *release) writeImage(b *build) error {
	img, err := r.image(b)
	if err != nil {
		return err
	}
	dir := filepath.Join(r.work, "image_"+b.arch)
	tag := regexp.MustCompile(`[^\w.-]`).ReplaceAllString(strings.TrimPrefix(r.version, "v"), "-")
	index := mutate.AppendManifests(mutate.IndexMediaType(empty.Index, types.OCIImageIndex), mutate.IndexAddendum{Add: img, Descriptor: v1.Descriptor{
		Platform:    &v1.Platform{OS: b.system, Architecture: b.arch},
		Annotations: map[string]string{"io.containerd.image.name": "docker.io/library/edgecache:" + tag, "org.opencontainers.image.ref.name": tag},
	}})
	if _, err := layout.Write(dir, index); err != nil {
		return err
	}
	if err := describeToDocker(dir, img, "edgecache:"+tag); err != nil {
		return err
	}
	files, err := filesBelow(dir)
	if err != nil {
		return err
	}
	return create(r.path(b.platform, ".image.tar"), func(w io.Writer) error { return writeTar(w, files, r.date) })
}

func (r *release) image(b *build) (v1.Image, error) {
	var layer bytes.Buffer
	if err := writeTar(&layer, r.imageFiles(b), r.date); err != nil {
		return nil, err
	}
	packed, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(layer.Bytes())), nil },
		tarball.WithCompressedCaching, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	img, err := mutate.Append(mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON), mutate.Addendum{
		Layer: packed, History: v1.History{Created: v1.Time{Time: r.date}, CreatedBy: "make dist"},
	})
	if err != nil {
		return nil, err
	}
	return mutate.ConfigFile(img, r.imageConfig(b, img))
}

func (r *release) imageConfig(b *build, img v1.Image) *v1.ConfigFile {
	config, err := img.ConfigFile()
	if err != nil {
		panic(err) // the image was just made, in memory
	}
	config = config.DeepCopy()
	config.OS, config.Architecture, config.Created = b.system, b.arch, v1.Time{Time: r.date}
	config.Config = v1.Config{
		User:       fmt.Sprintf("%d:%d", nobody, nobody),
		Entrypoint: []string{"/usr/bin/edgecache"},
		Cmd:        []string{"serve"},
		WorkingDir: stateDir,
		Volumes:    map[string]struct{}{stateDir: {}},
		// Only the container's own address can be published by -p.
		Env:          []string{"PATH=/usr/bin", "EDGECACHE_DEFAULT_HTTP_LISTEN=:7400"},
		ExposedPorts: map[string]struct{}{"7400/tcp": {}},
		Labels: map[string]string{
			"org.opencontainers.image.title":    "edgecache",
			"org.opencontainers.image.version":  r.version,
			"org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
	return config
}

// imageFiles returns the files of the image. The authorities are those of
// Mozilla, as they come with Go.
func (r *release) imageFiles(b *build) []file {
	var authorities bytes.Buffer
	for root := range bundle.Roots() {
		if root.Constraint == nil { // a PEM file cannot say for what else an authority is trusted
			_ = pem.Encode(&authorities, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}) // a Buffer takes everything
		}
	}
	return []file{
		{name: "etc/", mode: 0o755},
		{name: "etc/passwd", text: fmt.Sprintf("root:x:0:0:root:/:/sbin/nologin\nedgecache:x:%d:%d:edgecache:%s:/sbin/nologin\n", nobody, nobody, stateDir), mode: 0o644},
		{name: "etc/group", text: fmt.Sprintf("root:x:0:\nedgecache:x:%d:\n", nobody), mode: 0o644},
		{name: "etc/ssl/", mode: 0o755},
		{name: "etc/ssl/certs/", mode: 0o755},
		{name: "etc/ssl/certs/ca-certificates.crt", text: authorities.String(), mode: 0o644},
		{name: "tmp/", mode: 0o1777},
		{name: "usr/", mode: 0o755},
		{name: "usr/bin/", mode: 0o755},
		{name: "usr/bin/edgecache", source: b.program, mode: 0o755},
		{name: "usr/share/", mode: 0o755},
		{name: "usr/share/doc/", mode: 0o755},
		{name: "usr/share/doc/edgecache/", mode: 0o755},
		{name: "usr/share/doc/edgecache/copyright", source: filepath.Join(r.repository, "LICENSE"), mode: 0o644},
		{name: "usr/share/doc/edgecache/THIRD-PARTY-NOTICES", source: b.notices, mode: 0o644},
		{name: "var/", mode: 0o755},
		{name: "var/lib/", mode: 0o755},
		{name: "var/lib/edgecache/", mode: 0o700, owner: nobody},
	}
}

// describeToDocker adds the file by which older versions of Docker find their way
// in the layout of an OCI image.
func describeToDocker(dir string, img v1.Image, name string) error {
	config, err := img.ConfigName()
	if err != nil {
		return err
	}
	layers, err := img.Layers()
	if err != nil {
		return err
	}
	paths := make([]string, len(layers))
	for i, l := range layers {
		digest, err := l.Digest()
		if err != nil {
			return err
		}
		paths[i] = "blobs/sha256/" + digest.Hex
	}
	text, err := json.Marshal(tarball.Manifest{{Config: "blobs/sha256/" + config.Hex, RepoTags: []string{name}, Layers: paths}})
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "manifest.json"), text, 0o644))
}

// filesBelow returns all files below a directory, in the order of their names.
func filesBelow(dir string) (files []file, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		f := file{name: filepath.ToSlash(strings.TrimPrefix(path, dir+string(filepath.Separator))), source: path, mode: 0o644}
		if d.IsDir() {
			f.name, f.source, f.mode = f.name+"/", "", 0o755
		}
		files = append(files, f)
		return nil
	})
	return files, err
}
