package kubernetes

import "slices"

// Certificates returns the PEM of the authorities and of the client certificate in the context
// of the named kubeconfig, so that their end can be reported. It leaves out what cannot be read.
func (o *Options) Certificates() (pem []byte) {
	if len(o.Kubeconfig) == 0 {
		return nil
	}
	a, err := readKubeconfig(o.Kubeconfig, o.Context, nil)
	if err != nil {
		return nil
	}
	var context configContext
	for _, c := range slices.Backward(a.read.Contexts) { // the first entry with a name counts
		if c.Name == a.context {
			context = c.Context
		}
	}
	for _, u := range slices.Backward(a.read.Users) {
		if u.Name == context.User {
			pem, _ = inline("client-certificate", u.User.CertificateData, u.User.Certificate) // readKubeconfig has checked it
		}
	}
	authorities, _ := a.cluster["certificate-authority-data"].([]byte)
	return slices.Concat(pem, []byte("\n"), authorities)
}
