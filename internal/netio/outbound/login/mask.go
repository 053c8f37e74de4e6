package login

import (
	"bytes"
	"io"
	"net/http"
)

// Servers repeat a token that they refuse: AWS quotes the session token when a signature
// is wrong. An answer may reach a plugin, a recording or a client, so it loses the token.

// mask overwrites the secrets in an answer with asterisks, which keeps all lengths.
func mask(answer *http.Response, secrets [][]byte) {
	for _, values := range answer.Header {
		for i, value := range values {
			if text := []byte(value); overwrite(text, secrets) {
				values[i] = string(text)
			}
		}
	}
	if answer.StatusCode != http.StatusSwitchingProtocols { // that body is a connection
		answer.Body = &maskedBody{ReadCloser: answer.Body, secrets: secrets}
	}
}

// overwrite reports whether the text had a secret.
func overwrite(text []byte, secrets [][]byte) (found bool) {
	for _, s := range secrets {
		for rest := text; ; found = true {
			at := bytes.Index(rest, s)
			if at < 0 {
				break
			}
			copy(rest[at:], bytes.Repeat([]byte("*"), len(s)))
			rest = rest[at+len(s):]
		}
	}
	return found
}

// A maskedBody passes bytes on as they arrive. It holds back only those that may be the
// beginning of a secret.
type maskedBody struct {
	io.ReadCloser
	secrets [][]byte
	buffer  bytes.Buffer
	ready   int   // how many bytes of buffer may be passed on
	err     error // of the last read
}

func (b *maskedBody) Read(p []byte) (int, error) {
	for b.ready == 0 && b.err == nil && len(p) > 0 {
		b.buffer.Grow(32 << 10)
		room := b.buffer.AvailableBuffer()
		var n int
		n, b.err = b.ReadCloser.Read(room[:cap(room)])
		b.buffer.Write(room[:n])
		text := b.buffer.Bytes()
		overwrite(text, b.secrets)
		if b.ready = len(text); b.err != io.EOF {
			b.ready = b.safe(text)
		}
	}
	if b.ready == 0 {
		return 0, b.err
	}
	n := copy(p, b.buffer.Next(min(b.ready, len(p))))
	b.ready -= n
	return n, nil
}

// safe returns the length of a text without an end with which a secret begins.
func (b *maskedBody) safe(text []byte) int {
	end := len(text)
	for _, s := range b.secrets {
		for at := max(0, len(text)-len(s)); at < end; at++ {
			if text[at] == s[0] && bytes.HasPrefix(s, text[at:]) {
				end = at
			}
		}
	}
	return end
}
