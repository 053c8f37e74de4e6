package kubernetes

import (
	"path/filepath"
	"slices"
)

// Resolved returns the addresses of the API servers, which may come from a
// kubeconfig or from the environment.
func (s *Source) Resolved() []string {
	access, _, err := s.api.connect()
	if err != nil {
		return nil
	}
	return slices.Clone(access.address)
}

// Files returns the files that say how to reach the cluster: the kubeconfigs and those that
// they name, or those of the pod. The pod's token is left out, because it is renewed
// often, and each request reads it.
func (s *Source) Files() []string {
	access, _, err := s.api.connect()
	switch {
	case err != nil || len(s.o.Address) > 0:
		return nil
	case access.read == nil:
		return []string{filepath.Join(s.o.Pod, "ca.crt"), filepath.Join(s.o.Pod, "namespace")}
	}
	files := slices.Clone(access.paths)
	for _, c := range access.read.Clusters {
		files = append(files, c.Cluster.Authority)
	}
	for _, u := range access.read.Users {
		files = append(files, u.User.Certificate, u.User.Key, u.User.TokenFile)
	}
	return slices.DeleteFunc(files, func(path string) bool { return path == "" })
}
