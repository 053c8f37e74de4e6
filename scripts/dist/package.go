package main

import (
	"io"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

// writeDeb writes the package for Debian, Ubuntu and their relatives.
func (r *release) writeDeb(b *build) error {
	info, err := r.info(b)
	if err != nil {
		return err
	}
	info.Section, info.Priority = "net", "optional"
	info.Depends = []string{"systemd | systemd-standalone-sysusers | systemd-sysusers", "init-system-helpers"}
	info.Scripts = nfpm.Scripts{PostInstall: "files/deb-postinst.sh", PreRemove: "files/deb-prerm.sh", PostRemove: "files/deb-postrm.sh"}
	return r.writePackage(info, "deb", deb.Default)
}

// writeRPM writes the package for Fedora, RHEL, SUSE and their relatives.
func (r *release) writeRPM(b *build) error {
	info, err := r.info(b)
	if err != nil {
		return err
	}
	info.Depends = []string{"systemd"}
	info.RPM = nfpm.RPM{Summary: "Edge cache for service and agent registries", BuildHost: "localhost", Packager: info.Maintainer}
	info.Release = "1"
	info.Scripts = nfpm.Scripts{PostInstall: "files/rpm-post.sh", PreRemove: "files/rpm-preun.sh", PostRemove: "files/rpm-postun.sh"}
	return r.writePackage(info, "rpm", rpm.DefaultRPM)
}

func (r *release) writePackage(info *nfpm.Info, format string, packager nfpm.Packager) error {
	if err := nfpm.PrepareForPackager(nfpm.WithDefaults(info), format); err != nil {
		return err
	}
	path := filepath.Join(r.out, packager.ConventionalFileName(info))
	return create(path, func(w io.Writer) error { return packager.Package(info, w) })
}

// info returns what both packages have in common.
func (r *release) info(b *build) (*nfpm.Info, error) {
	contents, err := r.contents(b)
	return &nfpm.Info{
		Name: "edgecache", Arch: b.arch, Platform: "linux",
		Version: r.number, VersionSchema: "none", MTime: r.date,
		Maintainer: "The edgecache developers", License: "Apache-2.0",
		Description: "Edge cache for service and agent registries\n" +
			"It answers from local memory where a service is, also while its registry is\nslow, far away or down.",
		Overridables: nfpm.Overridables{Contents: contents, Umask: 0o022},
	}, err
}

// contents returns the files of the packages. Those in /etc stay as the
// administrator has changed them.
func (r *release) contents(b *build) (files.Contents, error) {
	const doc = "/usr/share/doc/edgecache/"
	all := files.Contents{
		{Source: b.program, Destination: "/usr/bin/edgecache", FileInfo: &files.ContentFileInfo{Mode: 0o755}},
		{Source: "files/edgecache.yaml", Destination: "/etc/edgecache/edgecache.yaml", Type: files.TypeConfigNoReplace,
			FileInfo: &files.ContentFileInfo{Mode: 0o640}}, // it may hold secrets; the scripts give it to the group of the service
		{Source: filepath.Join(r.repository, "node/services.sample.yaml"), Destination: "/etc/edgecache/services.yaml", Type: files.TypeConfigNoReplace},
		{Source: "files/edgecache.service", Destination: "/usr/lib/systemd/system/edgecache.service"},
		{Source: "files/sysusers.conf", Destination: "/usr/lib/sysusers.d/edgecache.conf"},
		{Source: filepath.Join(r.repository, "LICENSE"), Destination: doc + "copyright"},
		{Source: b.notices, Destination: doc + "THIRD-PARTY-NOTICES"},
		{Source: filepath.Join(r.repository, "edgecache.sample.yaml"), Destination: doc + "edgecache.sample.yaml"},
		{Source: filepath.Join(r.repository, "edgecache.schema.json"), Destination: "/usr/share/edgecache/edgecache.schema.json"},
		{Source: r.manual("edgecache"), Destination: "/usr/share/bash-completion/completions/edgecache"},
		{Source: r.manual("_edgecache"), Destination: "/usr/share/zsh/site-functions/_edgecache"},
		{Source: r.manual("edgecache.fish"), Destination: "/usr/share/fish/vendor_completions.d/edgecache.fish"},
	}
	for _, p := range plugins {
		all = append(all, &files.Content{Source: r.module(p), Destination: pluginDir + p.file()})
	}
	pages, err := r.pages()
	for _, page := range pages {
		all = append(all, &files.Content{Source: r.manual(page), Destination: "/usr/share/man/man1/" + page})
	}
	for _, c := range all {
		if c.FileInfo == nil {
			c.FileInfo = &files.ContentFileInfo{Mode: 0o644}
		}
		c.FileInfo.Owner, c.FileInfo.Group, c.FileInfo.MTime = "root", "root", r.date
	}
	return all, err
}
