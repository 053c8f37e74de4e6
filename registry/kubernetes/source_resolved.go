package kubernetes

import "slices"

// Resolved returns the addresses of the API servers, which may come from a
// kubeconfig or from the environment.
func (s *Source) Resolved() []string {
	access, _, err := s.api.connect()
	if err != nil {
		return nil
	}
	return slices.Clone(access.address)
}
