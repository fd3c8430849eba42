package deadletter

import "fmt"

// Schemas are the versions that a payload has had, and the check that the consumer of
// today can read a message of any of them.
type Schemas struct {
	// Versions are in order: the first is version 1, the last is the present one.
	Versions []Version
	// Decode is the consumer's own decoder, nil if the versions are all there is to go
	// by. It should be strict: a lenient one finds its fields empty and says nothing.
	Decode func(payload []byte) error
}

// A Version is what changed in it. The zero value is a break: payloads of the version
// before cannot be read, nor converted.
type Version struct {
	// Compatible: its readers read payloads of the version before as they are.
	Compatible bool
	// Upcast converts a payload of the version before, or says why this one cannot be:
	// what the old version did not have must not be made up.
	Upcast func(payload []byte) ([]byte, error)
}

// A Fit is whether and how a message fits the present schema.
type Fit struct {
	Fits      bool
	Payload   []byte // as the present consumer takes it
	Converted int    // versions over which it was converted
	Found     string // in words
}

// Check fits a payload of a version, from 1, into the present schema.
func (s *Schemas) Check(version int, payload []byte) Fit {
	if version < 1 || version > len(s.Versions) {
		return Fit{Found: fmt.Sprintf("version %d is none of the %d that are known", version, len(s.Versions))}
	}
	fit := Fit{Payload: payload}
	for to := version + 1; to <= len(s.Versions); to++ {
		next := s.Versions[to-1]
		if next.Compatible {
			continue
		}
		if next.Upcast == nil {
			return Fit{Found: fmt.Sprintf("version %d, which version %d broke with", version, to)}
		}
		converted, err := next.Upcast(fit.Payload)
		if err != nil {
			return Fit{Found: fmt.Sprintf("version %d cannot become version %d: %v", version, to, err)}
		}
		fit.Payload = converted
		fit.Converted++
	}
	if s.Decode != nil {
		if err := s.Decode(fit.Payload); err != nil {
			return Fit{Found: fmt.Sprintf("version %d is not what the consumer reads: %v", version, err)}
		}
	}
	fit.Fits = true
	switch {
	case fit.Converted > 0:
		fit.Found = fmt.Sprintf("version %d, converted to version %d", version, len(s.Versions))
	case version == len(s.Versions):
		fit.Found = fmt.Sprintf("version %d, the present one", version)
	default:
		fit.Found = fmt.Sprintf("version %d, which version %d reads", version, len(s.Versions))
	}
	return fit
}
