package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

// Renew writes new certificates for hosts that have a folder in dir, or for all of
// them, into a new folder there, whose name it returns. Each is for the key, names
// and role of the old one. So only one file changes on the host, and it is no secret.
// If the authorities would end before the certificates, they are renewed too.
func Renew(dir string, hosts []string, validity time.Duration) (folder string, r *Result, err error) {
	o, err := readOperator(dir)
	if err != nil {
		return "", nil, err
	}
	names, err := foldersToRenew(dir, hosts)
	if err != nil {
		return "", nil, err
	}
	r, renewed := &Result{End: time.Now().Add(validity)}, Files{}
	if r.End.After(o.root.cert.NotAfter.Add(-certs.Notice)) || r.End.After(o.members.cert.NotAfter.Add(-certs.Notice)) {
		if renewed, err = o.renewAuthorities(dir); err != nil {
			return "", nil, err
		}
		r.NewAuthorities = true
	}
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dir, name, CertFile)); err != nil {
			return "", nil, fmt.Errorf("%w; a member or parent expected, since leaves have no certificate; if %s is one, copy the host's %s there", err, name, CertFile)
		}
		id, err := o.identityIn(filepath.Join(dir, name, CertFile))
		if err != nil {
			return "", nil, err
		}
		if renewed[filepath.Join(name, CertFile)], err = o.certify(withCommonName(dir, name, id), r.End); err != nil {
			return "", nil, err
		}
		r.Folders = append(r.Folders, Folder{Name: name})
	}
	folder = renewalFolder(dir)
	return folder, r, writeFolders(dir, map[string]Files{folder: renewed}, nil)
}

// DirToRenew returns the usual directory, unless that has no cluster and exactly one other does, in or just
// below the working directory. A node that advises the renewal cannot know where init has written its files.
func DirToRenew(usual string) string {
	if _, err := os.Lstat(filepath.Join(usual, OperatorFolder)); err == nil {
		return usual
	}
	here, _ := filepath.Glob(filepath.Join(OperatorFolder, caKeyFile)) // the patterns are valid
	below, _ := filepath.Glob(filepath.Join("*", OperatorFolder, caKeyFile))
	if keys := append(here, below...); len(keys) == 1 {
		return filepath.Dir(filepath.Dir(keys[0]))
	}
	return usual
}

// renewalFolder returns a name that is free, also if hosts are renewed one after the other within a second.
func renewalFolder(dir string) string {
	for at := time.Now().UTC(); ; at = at.Add(time.Second) {
		folder := "renewed-" + at.Format("20060102-150405")
		if _, err := os.Lstat(filepath.Join(dir, folder)); err != nil {
			return folder
		}
	}
}

// renewAuthorities gives both authorities a new end, and returns their files for each folder that has them.
// They keep their names and keys, so nodes with the old files and with the new ones trust each other.
func (o *operator) renewAuthorities(dir string) (Files, error) {
	for _, a := range []struct {
		*authority
		file string
	}{{o.root, CAFile}, {o.members, membersCAFile}} {
		template := *a.cert
		template.SerialNumber, template.NotAfter = nil, time.Now().AddDate(authorityYears, 0, 0)
		text, err := o.root.sign(&template, a.cert.PublicKey)
		if err != nil {
			return nil, err
		}
		o.files[a.file], a.cert.NotAfter = text, template.NotAfter
	}
	renewed := Files{}
	entries, err := os.ReadDir(dir)
	folders := []string{filepath.Join(OperatorFolder, PrometheusFolder)}
	for _, e := range entries {
		folders = append(folders, e.Name())
	}
	for _, folder := range folders {
		for _, file := range []string{CAFile, membersCAFile} {
			if _, err := os.Stat(filepath.Join(dir, folder, file)); err == nil {
				renewed[filepath.Join(folder, file)] = o.files[file]
			}
		}
	}
	return renewed, err
}

func foldersToRenew(dir string, texts []string) (names []string, err error) {
	if len(texts) > 0 {
		hosts, err := parseHosts(texts, DefaultPort)
		for _, h := range hosts {
			names = append(names, h.name())
		}
		return names, err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if _, err := os.Stat(filepath.Join(dir, e.Name(), CertFile)); err == nil {
			names = append(names, e.Name())
		}
	}
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("no folder in %s has a %s; copy each host's into a folder with the node's name", dir, CertFile)
	}
	return names, err
}

// identityIn returns the identity in a certificate that one of the two authorities
// has signed, even if it has ended.
func (o *operator) identityIn(file string) (identity, error) {
	old, err := certs.ReadLeaf(file)
	if err != nil {
		return identity{}, fmt.Errorf("%w; copy the host's %s there", err, CertFile)
	}
	member := old.CheckSignatureFrom(o.members.cert) == nil
	if !member && old.CheckSignatureFrom(o.root.cert) != nil {
		return identity{}, fmt.Errorf("%s is not signed by the CA of this cluster", file)
	}
	return identity{name: old.Subject.CommonName, names: old.DNSNames, ips: old.IPAddresses, key: old.PublicKey, member: member}, nil
}
