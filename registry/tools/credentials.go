package tools

import (
	"fmt"
	"net/http"
	"os"
	"regexp"

	"github.com/edgecache/edgecache/internal/outbound"
	"github.com/edgecache/edgecache/textfile"
)

// reference is the place of a secret in the value of a header.
var reference = regexp.MustCompile(`\$\{(env\.|file\.)?([^}]*)\}`)

// fill replaces ${env.NAME} and ${file./path} in the value of a header. Its
// errors never quote a secret.
func fill(value string) (string, error) {
	var failed error
	filled := reference.ReplaceAllStringFunc(value, func(found string) string {
		part := reference.FindStringSubmatch(found)
		text, err := "", error(nil)
		switch part[1] {
		case "env.":
			if text = os.Getenv(part[2]); text == "" {
				err = fmt.Errorf("the environment has no variable %s", part[2])
			} else {
				text, err = outbound.Token("the variable "+part[2], text, "").Get()
			}
		case "file.":
			text, err = textfile.ReadSecret(part[2])
		default:
			err = fmt.Errorf("${%s}: ${env.NAME} or ${file./path} expected", part[2])
		}
		if err != nil && failed == nil {
			failed = err
		}
		return text
	})
	return filled, failed
}

// credentials returns the headers with which a server is asked. It reads the
// secrets anew each time, so that they can be renewed in place.
func (s *Server) credentials() (http.Header, error) {
	filled := make(map[string]string, len(s.Headers))
	for name, value := range s.Headers {
		var err error
		if filled[name], err = fill(value); err != nil {
			return nil, fmt.Errorf("headers: %s: %w", name, err)
		}
	}
	token, err := s.token().Get()
	if err != nil {
		return nil, err
	}
	h := http.Header{}
	outbound.Authorize(h, filled, token)
	return h, nil
}

func (s *Server) token() outbound.Secret {
	return outbound.Token("token", "", s.TokenFile)
}
