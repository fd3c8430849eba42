package ingest

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
)

// A jsonScanner splits JSON values into members. It accepts invalid UTF-8 and control characters in strings,
// because tools such as kcat print the raw bytes of keys. It rejects line feeds, which indicate a truncated line.
type jsonScanner struct {
	decoder jsontext.Decoder
	unread  []byte
	members []jsonMember // of the last object, up to the first error
}

// A jsonMember is a member of an object. Its value is raw JSON and points into the scanned text.
type jsonMember struct{ name, value []byte }

// Read passes one line to the decoder with its control characters masked. Offsets stay valid for the original text.
func (s *jsonScanner) Read(p []byte) (int, error) {
	if len(s.unread) == 0 {
		return 0, io.EOF
	}
	text := s.unread[:min(len(s.unread), len(p))]
	if i := bytes.IndexByte(text, '\n'); i >= 0 {
		text = text[:i+1]
	}
	s.unread = s.unread[copy(p, text):]
	for i, c := range text {
		switch {
		case c >= ' ' || c == '\n':
		case c == '\t' || c == '\r':
			p[i] = ' '
		default:
			p[i] = '?'
		}
	}
	return len(text), nil
}

var lenientJSON = []jsontext.Options{jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)}

// scan parses the value that starts text. It returns its length, or an error and its offset. The error for
// truncated text is [io.ErrUnexpectedEOF].
func (s *jsonScanner) scan(text []byte) (int, error) {
	s.unread, s.members = text, s.members[:0]
	s.decoder.Reset(s, lenientJSON...)
	err := s.readValue(text)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return int(syntax.ByteOffset), syntax.Err
	}
	return int(s.decoder.InputOffset()), err
}

func (s *jsonScanner) readValue(text []byte) error {
	d := &s.decoder
	if d.PeekKind() != '{' {
		return d.SkipValue()
	}
	_, err := d.ReadToken()
	next := func() (value []byte) {
		if err == nil {
			value, err = d.ReadValue()
		}
		end := int(d.InputOffset())
		return text[end-len(value) : end]
	}
	for err == nil && d.PeekKind() != '}' {
		if name, value := next(), next(); err == nil {
			name, _ = jsonText(name)
			s.members = append(s.members, jsonMember{name, value})
		}
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

func (s *jsonScanner) names() (names []string) {
	for _, m := range s.members {
		names = append(names, string(m.name))
	}
	return names
}

var jsonEscapes = regexp.MustCompile(`(\\u....|\\.)+`)

// jsonText returns the contents of a string, or any other value unchanged. It fails on an unpaired surrogate.
func jsonText(value []byte) (text []byte, ok bool) {
	if value[0] != '"' {
		return value, true
	}
	text, ok = value[1:len(value)-1], true
	if bytes.IndexByte(text, '\\') >= 0 {
		// Unquoting the whole string would replace invalid UTF-8.
		text = jsonEscapes.ReplaceAllFunc(text, func(escapes []byte) []byte {
			decoded, err := jsontext.AppendUnquote(nil, `"`+string(escapes)+`"`)
			ok = ok && err == nil
			return decoded
		})
	}
	return text, ok
}

func memberNames(object []byte) []string {
	var s jsonScanner
	_, _ = s.scan(object) // The names before an error are enough for a hint.
	return s.names()
}

// scanners avoids allocating a decoder for every line of console output.
var scanners = sync.Pool{New: func() any { return new(jsonScanner) }}

// jsonLength returns the length of the JSON object or array that text starts with, or 0.
func jsonLength(text []byte) int {
	if len(text) > 0 && (text[0] == '{' || text[0] == '[') {
		s := scanners.Get().(*jsonScanner)
		defer scanners.Put(s)
		if n, err := s.scan(text); err == nil {
			return n
		}
	}
	return 0
}

func isJSON(text []byte) bool { return len(text) > 0 && jsonLength(text) == len(text) }

var arrayOfObjects = regexp.MustCompile(`^\[\s*\{\s*"`)

// sniffDocument recognises JSON that is not one key per line: an array of objects, or a value that spans lines.
func sniffDocument(s sample) (reason string, ok bool) {
	text := bytes.Trim(s.text, jsonSpace)
	if len(text) == 0 || text[0] != '{' && text[0] != '[' {
		return "", false
	}
	if arrayOfObjects.Match(text) {
		return "because it starts like an array of JSON objects", true
	}
	end, err := new(jsonScanner).scan(text)
	if err == io.ErrUnexpectedEOF {
		end, err = len(text), nil
	}
	return "because it starts with multi-line JSON", err == nil && bytes.Contains(text[:end], newlineByte)
}

const jsonSpace = " \t\r\n"
