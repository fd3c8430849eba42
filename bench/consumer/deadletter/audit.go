package deadletter

import (
	"io"
	"maps"
	"slices"
)

// AuditSchema identifies the JSON format of an [Audit].
const AuditSchema = "keyspread/redrive-verify/v1"

// An Audit summarises a journal whose hash chain has been verified.
type Audit struct {
	Schema  string `json:"schema"`
	Basis   string `json:"basis"` // always "measured"
	Journal string `json:"journal"`
	Order   Order  `json:"order"`

	Lines     int    `json:"lines"`
	Bytes     int64  `json:"bytes"`
	TornBytes int64  `json:"tornBytes"` // size of an incomplete write at the end of the file
	Chain     string `json:"chain"`     // chain hash of the last line

	Counts  []Count       `json:"counts"`  // sorted by state, then disposition
	Records []AuditRecord `json:"records"` // in arrival order
}

// A Count is the number of records with a given state and disposition.
type Count struct {
	State       State       `json:"state"`
	Disposition Disposition `json:"disposition,omitempty"`
	Records     int64       `json:"records"`
}

// An AuditRecord is the JSON form of a [Record].
type AuditRecord struct {
	ID          string      `json:"id"`
	State       State       `json:"state"`
	Disposition Disposition `json:"disposition,omitempty"`
	Class       Class       `json:"class"`
	Service     string      `json:"service,omitempty"`
	Error       string      `json:"error,omitempty"`
	Parent      string      `json:"parent,omitempty"`
	Replays     int         `json:"replays"` // earlier replays of the same message
	Quarantined Timestamp   `json:"quarantined"`
	Since       Timestamp   `json:"since"`
	ApprovedBy  string      `json:"approvedBy,omitempty"`
	Actor       string      `json:"actor"` // Actor, Reason and Note describe the last transition
	Reason      string      `json:"reason"`
	Note        string      `json:"note,omitempty"`
}

// ReadAudit verifies and summarises a journal. It fails if [Read] fails or the journal is empty.
func ReadAudit(r io.Reader, name string) (*Audit, error) {
	queue, tail, err := Read(r, name)
	if err != nil {
		return nil, err
	}
	if queue == nil {
		return nil, &JournalError{name, 1, errEmpty}
	}
	a := &Audit{
		Schema: AuditSchema, Basis: "measured", Journal: name, Order: queue.order,
		Lines: tail.Lines, Bytes: tail.Bytes, TornBytes: tail.Torn, Chain: tail.Chain, Records: []AuditRecord{},
	}
	counts := map[Count]int64{}
	for r := range queue.All() {
		counts[Count{State: r.State, Disposition: r.Disposition}]++
		a.Records = append(a.Records, AuditRecord{
			ID: r.ID, State: r.State, Disposition: r.Disposition, Class: r.Failure.Class, Service: r.Failure.Service,
			Error: r.Failure.Error, Parent: r.Failure.Parent, Replays: r.Replays, Quarantined: Timestamp(r.Quarantined),
			Since:      Timestamp(r.Since),
			ApprovedBy: r.ApprovedBy, Actor: r.Actor, Reason: r.Reason, Note: r.Note,
		})
	}
	a.Counts = slices.AppendSeq([]Count{}, maps.Keys(counts))
	slices.SortFunc(a.Counts, func(a, b Count) int {
		return 16*(int(a.State)-int(b.State)) + int(a.Disposition) - int(b.Disposition)
	})
	for i, c := range a.Counts {
		a.Counts[i].Records = counts[c]
	}
	return a, nil
}
