// Package rpc has the message of Nacos's gRPC services.
package rpc

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// These are the methods of Nacos's services. On the stream, the server asks and
// the client answers.
const (
	MethodRequest = "/Request/request"
	MethodStream  = "/BiRequestStream/requestBiStream"
)

// A Payload is the only message of both. It carries JSON, and says of which kind
// it is.
type Payload struct {
	Kind    string // the simple name of a class of Nacos, like ServiceQueryRequest
	Headers map[string]string
	Body    []byte
	// ClientIP is the address that a client gives as its own. Nacos chooses gray
	// releases of configurations by it.
	ClientIP string
}

// These are the numbers of the fields in Nacos's protocol.
const (
	fieldMetadata = 2 // of a payload
	fieldBody     = 3
	fieldKind     = 3 // of metadata
	fieldHeaders  = 7
	fieldClientIP = 8
	fieldKey      = 1 // of an element of headers
	fieldValue    = 2 // of the same, and of a body
)

// Marshal returns the message in the form of protobuf.
func (p *Payload) Marshal() []byte {
	meta := appendField(nil, fieldKind, []byte(p.Kind))
	if p.ClientIP != "" {
		meta = appendField(meta, fieldClientIP, []byte(p.ClientIP))
	}
	for k, v := range p.Headers {
		pair := appendField(nil, fieldKey, []byte(k))
		meta = appendField(meta, fieldHeaders, appendField(pair, fieldValue, []byte(v)))
	}
	out := make([]byte, 0, len(meta)+len(p.Body)+32)
	out = appendField(out, fieldMetadata, meta)
	return appendField(out, fieldBody, appendField(nil, fieldValue, p.Body))
}

func appendField(b []byte, number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, number, protowire.BytesType), value)
}

// Unmarshal reads the message. The body aliases data.
func (p *Payload) Unmarshal(data []byte) error {
	err := eachField(data, func(number protowire.Number, value []byte) error {
		switch number {
		case fieldMetadata:
			return eachField(value, func(number protowire.Number, value []byte) error {
				switch number {
				case fieldKind:
					p.Kind = string(value)
				case fieldClientIP:
					p.ClientIP = string(value)
				case fieldHeaders:
					return p.readHeader(value)
				}
				return nil
			})
		case fieldBody:
			return eachField(value, func(number protowire.Number, value []byte) error {
				if number == fieldValue {
					p.Body = value
				}
				return nil
			})
		}
		return nil
	})
	if err == nil && p.Kind == "" {
		err = errors.New("it has no type")
	}
	if err != nil {
		return fmt.Errorf("not a message of Nacos: %w", err)
	}
	return nil
}

func (p *Payload) readHeader(pair []byte) error {
	var key, value string
	err := eachField(pair, func(number protowire.Number, text []byte) error {
		switch number {
		case fieldKey:
			key = string(text)
		case fieldValue:
			value = string(text)
		}
		return nil
	})
	if p.Headers == nil {
		p.Headers = map[string]string{}
	}
	p.Headers[key] = value
	return err
}

// eachField calls do with each field that has a length, and skips the others.
func eachField(data []byte, do func(protowire.Number, []byte) error) error {
	for len(data) > 0 {
		number, kind, n := protowire.ConsumeTag(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
		if kind != protowire.BytesType {
			if n = protowire.ConsumeFieldValue(number, kind, data); n < 0 {
				return protowire.ParseError(n)
			}
			data = data[n:]
			continue
		}
		value, n := protowire.ConsumeBytes(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if err := do(number, value); err != nil {
			return err
		}
		data = data[n:]
	}
	return nil
}

// A Codec lets gRPC send and receive payloads.
type Codec struct{}

// Name returns the name of protobuf, because a payload is protobuf.
func (Codec) Name() string { return "proto" }

// Marshal writes a *Payload.
func (Codec) Marshal(v any) ([]byte, error) { return v.(*Payload).Marshal(), nil }

// Unmarshal reads a *Payload.
func (Codec) Unmarshal(data []byte, v any) error { return v.(*Payload).Unmarshal(data) }
