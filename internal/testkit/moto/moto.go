// Package moto runs moto, which imitates AWS, as a Cloud Map on the loopback. It checks
// the signature of each request with botocore, and the signer's rights.
package moto

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/internal/testkit"
)

// A Server is a running moto.
type Server struct {
	Address string

	idFile, secretFile string // the keys of a user who may do everything
}

// Start runs moto at an address of the loopback until the test ends.
func Start(t testing.TB, address string) *Server {
	t.Helper()
	host, port, _ := net.SplitHostPort(address) // moto reports a wrong one
	p := testkit.NewProcess(t, testkit.Installed(t, "moto", "bin", "moto_server"), "--host", host, "--port", port)
	p.Env = append(p.Env, "INITIAL_NO_AUTH_ACTION_COUNT=3", "AWS_EC2_METADATA_DISABLED=true") // the three calls below
	p.Start()
	p.Await("moto is up", func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	s := &Server{Address: address}
	var made struct {
		Key struct{ AccessKeyId, SecretAccessKey string } `xml:"CreateAccessKeyResult>AccessKey"`
	}
	for _, action := range []string{
		"CreateUser",
		"PutUserPolicy&PolicyName=all&PolicyDocument=" + url.QueryEscape(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}`),
		"CreateAccessKey",
	} {
		header := http.Header{ // moto finds the service in Authorization
			"Content-Type":  {"application/x-www-form-urlencoded"},
			"Authorization": {"AWS4-HMAC-SHA256 Credential=none/20000101/us-east-1/iam/aws4_request, SignedHeaders=host, Signature=0"},
		}
		body, err := s.post(&http.Transport{DisableKeepAlives: true}, header, []byte("Version=2010-05-08&UserName=node&Action="+action))
		if err := errors.Join(err, xml.Unmarshal(body, &made)); err != nil {
			t.Fatal(err)
		}
	}
	s.idFile, s.secretFile = testkit.Files(t, "id", made.Key.AccessKeyId), testkit.Files(t, "secret", made.Key.SecretAccessKey)
	return s
}

func (s *Server) post(through http.RoundTripper, header http.Header, body []byte) ([]byte, error) {
	r, err := http.NewRequest(http.MethodPost, "http://"+s.Address+"/", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = header
	answer, err := (&http.Client{Transport: through, Timeout: testkit.Patience}).Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("moto: %s: %s", answer.Status, text)
	}
	return text, err
}

// Name is the name of every [Namespace].
const Name = "shop"

// A Namespace is the only one of its region, because moto lists the services of all
// namespaces together. It is not safe for concurrent use.
type Namespace struct {
	SigV4 login.SigV4 // signs requests for it

	server    *Server
	id        string
	services  map[string]string   // their IDs by name
	instances map[string][]string // their IDs by the name of their service
}

type object = map[string]any

// Namespace makes the namespace of a region.
func (s *Server) Namespace(region string) (*Namespace, error) {
	n := &Namespace{server: s, services: map[string]string{}, instances: map[string][]string{}}
	n.SigV4 = login.SigV4{Region: region, Service: "servicediscovery", AccessKeyIDFile: s.idFile, SecretAccessKeyFile: s.secretFile}
	var all struct{ Namespaces []struct{ ID string } }
	if err := errors.Join(n.call("CreateHttpNamespace", object{"Name": Name}, nil), n.call("ListNamespaces", object{}, &all)); err != nil {
		return nil, err
	}
	n.id = all.Namespaces[0].ID
	return n, nil
}

func (n *Namespace) call(operation string, input object, output any) error {
	l, err := login.New(login.Options{To: []string{"http://" + n.server.Address}, SigV4: n.SigV4}, login.Registry{})
	if err != nil {
		return err
	}
	defer l.Close()
	body, _ := json.Marshal(input) // of maps and texts
	header := http.Header{"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {"Route53AutoNaming_v20170314." + operation}}
	if body, err = n.server.post(l.Over(&http.Transport{DisableKeepAlives: true}), header, body); err != nil || output == nil {
		return err
	}
	return json.Unmarshal(body, output)
}

// An Instance is what [Namespace.Put] registers.
type Instance struct {
	ID, Address string
	Port        uint16
}

// Put makes a service with these instances, one after the other. Moto adds an instance
// that is registered again, and deregisters the older one. So no instance is missing in
// between.
func (n *Namespace) Put(name string, instances ...Instance) error {
	if n.services[name] == "" {
		var made struct{ Service struct{ ID string } }
		if err := n.call("CreateService", object{"Name": name, "NamespaceId": n.id}, &made); err != nil {
			return err
		}
		n.services[name] = made.Service.ID
	}
	var errs []error
	old := n.instances[name]
	n.instances[name] = nil
	for _, i := range instances {
		attributes := object{"AWS_INSTANCE_IPV4": i.Address, "AWS_INSTANCE_PORT": fmt.Sprint(i.Port)}
		errs = append(errs, n.call("RegisterInstance", object{"ServiceId": n.services[name], "InstanceId": i.ID, "Attributes": attributes}, nil))
		n.instances[name] = append(n.instances[name], i.ID)
	}
	for _, id := range old {
		errs = append(errs, n.call("DeregisterInstance", object{"ServiceId": n.services[name], "InstanceId": id}, nil))
	}
	return errors.Join(errs...)
}

// Remove deletes a service, if it exists.
func (n *Namespace) Remove(name string) error {
	id, ok := n.services[name]
	if !ok {
		return nil
	}
	delete(n.services, name)
	delete(n.instances, name)
	return n.call("DeleteService", object{"Id": id}, nil)
}

// Clear deletes all services.
func (n *Namespace) Clear() (err error) {
	for name := range n.services {
		err = errors.Join(err, n.Remove(name))
	}
	return err
}
