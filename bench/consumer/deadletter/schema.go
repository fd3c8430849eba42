package deadletter

import (
	"errors"
	"fmt"
)

// A SchemaChecker runs the schema check. [Schemas] implements it.
type SchemaChecker interface {
	Check(version int, payload []byte) SchemaResult
}

// Schemas describes a payload's schema history for the schema check.
type Schemas struct {
	// Versions runs from version 1 to the current version.
	Versions []Version
	// Decode optionally validates a payload with the consumer's decoder. Use a strict decoder,
	// because a lenient one accepts missing fields.
	Decode func(payload []byte) error
}

// A Version describes how a schema version relates to the previous one. The zero value is a
// breaking change.
type Version struct {
	// Compatible means that payloads of the previous version can be read unchanged.
	Compatible bool
	// Upcast converts a payload of the previous version. It must return an error rather than
	// invent missing data.
	Upcast func(payload []byte) ([]byte, error)
}

// A SchemaResult is the result of [Schemas.Check].
type SchemaResult struct {
	Compatible bool
	Payload    []byte // converted to the current schema
	Converted  int    // number of upcasts
	Finding    string // human-readable
	Err        error  // set if the check could not be made; the record is then left unchanged
}

// Check reports whether a payload is compatible with the current schema, converting it if
// necessary. Versions start at 1.
func (s *Schemas) Check(version int, payload []byte) SchemaResult {
	if len(s.Versions) == 0 {
		return SchemaResult{Err: errors.New("the schema history has no versions")}
	}
	if version < 1 || version > len(s.Versions) {
		return SchemaResult{Finding: fmt.Sprintf("unknown version %d (the latest is %d)", version, len(s.Versions))}
	}
	fit := SchemaResult{Payload: payload}
	for to := version + 1; to <= len(s.Versions); to++ {
		next := s.Versions[to-1]
		if next.Compatible {
			continue
		}
		if next.Upcast == nil {
			return SchemaResult{Finding: fmt.Sprintf("version %d is incompatible with version %d", version, to)}
		}
		converted, err := next.Upcast(fit.Payload)
		if err != nil {
			return SchemaResult{Finding: fmt.Sprintf("cannot convert version %d to version %d: %v", version, to, err)}
		}
		fit.Payload = converted
		fit.Converted++
	}
	if s.Decode != nil {
		if err := s.Decode(fit.Payload); err != nil {
			return SchemaResult{Finding: fmt.Sprintf("the consumer cannot decode version %d: %v", version, err)}
		}
	}
	fit.Compatible = true
	switch {
	case fit.Converted > 0:
		fit.Finding = fmt.Sprintf("version %d, converted to version %d", version, len(s.Versions))
	case version == len(s.Versions):
		fit.Finding = fmt.Sprintf("version %d is current", version)
	default:
		fit.Finding = fmt.Sprintf("version %d is compatible with version %d", version, len(s.Versions))
	}
	return fit
}
