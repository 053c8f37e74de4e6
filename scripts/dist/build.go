package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// shippedGo is the go command with the settings of a release.
const shippedGo = "scripts/go"

// A platform is a GOOS and a GOARCH.
type platform struct{ system, arch string }

// A build is the program for one platform, and the texts that belong to it.
type build struct {
	platform
	program string // path
	notices string // path of the licences of the modules in the program
}

// build builds the program. It is static, so it runs without a libc.
func (r *release) build(p platform) (*build, error) {
	dir := filepath.Join(r.work, p.system+"_"+p.arch)
	b := &build{platform: p, program: filepath.Join(dir, "edgecache"), notices: filepath.Join(dir, "notices")}
	if p.system == "windows" {
		b.program += ".exe"
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	_, err := r.output("GOFLAGS=", "GOOS="+p.system, "GOARCH="+p.arch,
		shippedGo, "build", "-buildvcs=false", "-ldflags", "-s -w -X main.release="+r.version, "-o", b.program, "./cmd/edgecache")
	if err != nil {
		return nil, err
	}
	return b, r.writeNotices(b)
}

// writeNotices collects the licences of all modules in the program and its plugins,
// which want to be handed on with them.
func (r *release) writeNotices(b *build) error {
	const others = `{{with .Module}}{{if not (or .Main (eq .Path "github.com/edgecache/edgecache"))}}{{.Path}} {{.Version}}{{"\t"}}{{.Dir}}{{end}}{{end}}`
	modules, err := r.output("GOFLAGS=", "GOOS="+b.system, "GOARCH="+b.arch, shippedGo, "list", "-deps", "-f", others, "./cmd/edgecache")
	if err != nil {
		return err
	}
	for _, p := range plugins {
		more, err := r.output("GOFLAGS=", "GOOS=wasip1", "GOARCH=wasm", "go", "list", "-C", p.dir, "-deps", "-f", others, ".")
		if err != nil {
			return err
		}
		modules += "\n" + more
	}
	goroot, err := r.output("go", "env", "GOROOT")
	if err != nil {
		return err
	}
	text := bytes.NewBufferString("edgecache contains the following modules, under their own licences.\n")
	seen := map[string]bool{}
	beside := []string{
		"Go " + strings.TrimPrefix(runtime.Version(), "go") + "\t" + goroot,
		"the JavaScript engine\t" + filepath.Join(r.repository, "plugins", "script"),
	}
	for _, line := range append(beside, strings.Split(modules, "\n")...) {
		name, dir, ok := strings.Cut(line, "\t")
		if !ok || seen[name] {
			continue
		}
		seen[name] = true
		if err := addLicences(text, name, dir); err != nil {
			return err
		}
	}
	return os.WriteFile(b.notices, text.Bytes(), 0o644)
}

func addLicences(text *bytes.Buffer, module, dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	found := false
	for _, e := range entries {
		name := strings.ToUpper(e.Name())
		if e.IsDir() || !strings.HasPrefix(name, "LICEN") && !strings.HasPrefix(name, "COPYING") && !strings.HasPrefix(name, "NOTICE") {
			continue
		}
		licence, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		found = true
		fmt.Fprintf(text, "\n==== %s: %s\n\n%s\n", module, e.Name(), bytes.TrimSpace(licence))
	}
	if !found {
		return fmt.Errorf("module %s has no licence in %s", module, dir)
	}
	return nil
}

// writeManual writes the manual pages and the completions of shells.
func (r *release) writeManual() error {
	dir := r.manual("")
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	_, err := r.output("GOFLAGS=", fmt.Sprint("SOURCE_DATE_EPOCH=", r.date.Unix()),
		shippedGo, "run", "-buildvcs=false", "-tags", "grpcnotrace,manual", "-ldflags", "-X main.release="+r.version, "./cmd/edgecache", dir)
	if err != nil {
		return err
	}
	pages, err := filepath.Glob(filepath.Join(dir, "*.1"))
	if err != nil {
		return err
	}
	for _, page := range pages {
		if err := compress(page); err != nil {
			return err
		}
	}
	return nil
}

// manual returns the path of a manual page or a completion.
func (r *release) manual(name string) string { return filepath.Join(r.work, "manual", name) }

// pages returns the names of the manual pages.
func (r *release) pages() ([]string, error) {
	pages, err := filepath.Glob(r.manual("*.1.gz"))
	for i := range pages {
		pages[i] = filepath.Base(pages[i])
	}
	return pages, err
}

// compress replaces a file by a compressed one, as man wants its pages.
func compress(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return err
	}
	if _, err := w.Write(text); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	if err := os.WriteFile(path+".gz", packed.Bytes(), 0o644); err != nil {
		return err
	}
	return os.Remove(path)
}
