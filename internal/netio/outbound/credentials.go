package outbound

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
)

// Credentials are the keys token_file and headers of one server or agent.
type Credentials struct {
	TokenFile string            // has the bearer token; "": none
	Headers   map[string]string // ${env.NAME} and ${file./path} in a value stand for secrets
}

// Mistakes returns what is wrong with the keys. refused are the canonical names of
// headers that the client must set itself.
func (c Credentials) Mistakes(refused ...string) (errs []error) {
	for name, value := range c.Headers {
		if err := CheckHeader(name, value, refused...); err != nil {
			errs = append(errs, err)
		} else if c.TokenFile != "" && http.CanonicalHeaderKey(name) == "Authorization" {
			errs = append(errs, errors.New("headers: Authorization is given beside token_file; one of them expected"))
		} else if _, err := fill(value); err != nil {
			errs = append(errs, fmt.Errorf("headers: %s: %w", name, err))
		}
	}
	if err := c.token().Check(); err != nil {
		errs = append(errs, err)
	}
	return errs
}

// Header returns the headers of a request. It reads the secrets anew each time, so
// that they can be renewed in place.
func (c Credentials) Header() (http.Header, error) {
	filled := make(map[string]string, len(c.Headers))
	for name, value := range c.Headers {
		var err error
		if filled[name], err = FillHeader(name, value); err != nil {
			return nil, err
		}
	}
	token, err := c.token().Get()
	if err != nil {
		return nil, err
	}
	h := http.Header{}
	Authorize(h, filled, token)
	return h, nil
}

// FillHeader returns the value that an entry of the key `headers` has now.
func FillHeader(name, text string) (string, error) {
	if Reference.MatchString(text) {
		var err error
		if text, err = fill(text); err != nil {
			return "", fmt.Errorf("headers: %s: %w", name, err)
		}
	} else if IsSecretName(name) {
		remember(HeaderParts(name, text)...)
	}
	value, _ := HeaderValue(text)
	return value, nil
}

func (c Credentials) token() Secret { return Token("token", "", c.TokenFile) }

// Reference is the place of a secret in a text. Its first group is empty if the text only looks like one.
var Reference = regexp.MustCompile(`\$\{(env\.|file\.)?([^}]*)\}`)

// fill replaces ${env.NAME} and ${file./path} in the value of a header. Its
// errors never quote a secret.
func fill(value string) (string, error) {
	var failed error
	filled := Reference.ReplaceAllStringFunc(value, func(found string) string {
		part := Reference.FindStringSubmatch(found)
		text, err := "", error(nil)
		switch part[1] {
		case "env.":
			if text = os.Getenv(part[2]); text == "" {
				err = fmt.Errorf("the environment has no variable %s", part[2])
			} else {
				text, err = Token("the variable "+part[2], text, "").Get()
			}
		case "file.":
			text, err = ReadSecret(part[2])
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

// Resolved returns the values of the headers in the order of their names, with the
// secrets that they refer to.
func (c Credentials) Resolved() (values []string) {
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		value, _ := fill(c.Headers[name]) // a request reports a secret that is missing
		values = append(values, value)
	}
	return values
}
