package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// A file is a file, or a directory if its name ends in a slash, of an archive or
// an image.
type file struct {
	name   string
	source string // path of the content
	text   string // the content, if there is no source
	mode   int64
	owner  int // number of the user and the group
}

func (f *file) content() ([]byte, error) {
	if f.source == "" {
		return []byte(f.text), nil
	}
	return os.ReadFile(f.source)
}

// writeArchive writes a .tar.gz, or a .zip for Windows, with all that somebody
// needs who installs the program by hand.
func (r *release) writeArchive(b *build) error {
	files := []file{
		{name: filepath.Base(b.program), source: b.program, mode: 0o755},
		{name: "LICENSE", source: filepath.Join(r.repository, "LICENSE"), mode: 0o644},
		{name: "THIRD-PARTY-NOTICES", source: b.notices, mode: 0o644},
		{name: "edgecache.sample.yaml", source: filepath.Join(r.repository, "edgecache.sample.yaml"), mode: 0o644},
		{name: "edgecache.schema.json", source: filepath.Join(r.repository, "edgecache.schema.json"), mode: 0o644},
		{name: "completions/edgecache.bash", source: r.manual("edgecache"), mode: 0o644},
		{name: "completions/_edgecache", source: r.manual("_edgecache"), mode: 0o644},
		{name: "completions/edgecache.fish", source: r.manual("edgecache.fish"), mode: 0o644},
		{name: "completions/edgecache.ps1", source: r.manual("edgecache.ps1"), mode: 0o644},
	}
	if b.system == "windows" {
		return create(r.path(b.platform, ".zip"), func(w io.Writer) error { return writeZip(w, files, r.date) })
	}
	for _, p := range plugins {
		files = append(files, file{name: "plugins/" + p.file(), source: r.module(p), mode: 0o644})
	}
	pages, err := r.pages()
	if err != nil {
		return err
	}
	for _, page := range pages {
		files = append(files, file{name: "man/man1/" + page, source: r.manual(page), mode: 0o644})
	}
	return create(r.path(b.platform, ".tar.gz"), func(w io.Writer) error {
		packed := gzip.NewWriter(w)
		return errors.Join(writeTar(packed, files, r.date), packed.Close())
	})
}

// create writes a file by a function.
func create(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}

func writeTar(w io.Writer, files []file, date time.Time) error {
	archive := tar.NewWriter(w)
	for _, f := range files {
		content, err := f.content()
		if err != nil {
			return err
		}
		h := &tar.Header{Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner, Size: int64(len(content)), ModTime: date, Typeflag: tar.TypeReg}
		if strings.HasSuffix(f.name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if err := archive.WriteHeader(h); err != nil {
			return err
		}
		if _, err := archive.Write(content); err != nil {
			return err
		}
	}
	return archive.Close()
}

func writeZip(w io.Writer, files []file, date time.Time) error {
	archive := zip.NewWriter(w)
	for _, f := range files {
		content, err := f.content()
		if err != nil {
			return err
		}
		h := &zip.FileHeader{Name: f.name, Method: zip.Deflate, Modified: date}
		h.SetMode(os.FileMode(f.mode))
		entry, err := archive.CreateHeader(h)
		if err != nil {
			return err
		}
		if _, err := entry.Write(content); err != nil {
			return err
		}
	}
	return archive.Close()
}

// writeSums writes the checksums of all files of the release, for `sha256sum -c`.
func (r *release) writeSums() error {
	entries, err := os.ReadDir(r.out)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, e := range entries {
		f, err := os.Open(filepath.Join(r.out, e.Name()))
		if err != nil {
			return err
		}
		sum := sha256.New()
		_, err = io.Copy(sum, f)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sum.Sum(nil), e.Name())
	}
	return os.WriteFile(filepath.Join(r.out, "SHA256SUMS"), []byte(sums.String()), 0o644)
}
