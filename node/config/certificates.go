package config

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/registry/kubernetes"
)

// CertificateFiles returns the files of all certificates that the node shows or trusts. It goes
// by the names of the keys, so a new section needs no line here.
func (c *Config) CertificateFiles() []certs.File {
	files := certificatesIn("", strictyaml.Fields(reflect.ValueOf(c).Elem()))
	for _, r := range c.Registries {
		if o, ok := r.Options.(*kubernetes.Options); ok {
			if pem := o.Certificates(); pem != nil {
				files = append(files, certs.File{Setting: "registries." + r.Name + ".kubeconfig", Path: o.Kubeconfig[0], PEM: string(pem)})
			}
		}
	}
	return files
}

func certificatesIn(path string, fields []strictyaml.Field) (files []certs.File) {
	for _, f := range fields {
		if f.Value.Kind() != reflect.String {
			files = append(files, certificatesBelow(path+f.Key, f.Value)...)
			continue
		}
		file := certs.File{Setting: path + f.Key, Path: f.Value.String()}
		if i := slices.IndexFunc(fields, func(f strictyaml.Field) bool { return f.Key == "key" }); i >= 0 && f.Key == "cert" {
			file.Key = fields[i].Value.String()
		}
		if file.Path != "" && slices.Contains([]string{"cert", "ca", "client_ca", "ca_file"}, f.Key) {
			files = append(files, file)
		}
	}
	return files
}

func certificatesBelow(path string, v reflect.Value) (files []certs.File) {
	switch entries, named := namedEntries(v); {
	case named:
		for _, e := range entries {
			files = append(files, certificatesIn(path+"."+e.name+".", e.fields)...)
		}
	case v.Kind() == reflect.Pointer && !v.IsNil():
		return certificatesBelow(path, v.Elem())
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			files = append(files, certificatesBelow(fmt.Sprintf("%s[%d]", path, i), v.Index(i))...)
		}
	case v.Kind() == reflect.Struct:
		return certificatesIn(path+".", strictyaml.Fields(v))
	}
	return files
}
