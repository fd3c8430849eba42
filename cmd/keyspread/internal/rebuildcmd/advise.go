package rebuildcmd

// An Architecture is a source of read models.
type Architecture string

// The architectures that [Advice] can recommend.
const (
	EventSourcing     Architecture = "event-sourcing"
	ChangeDataCapture Architecture = "cdc"
)

// Advice recommends event sourcing only if CDC cannot meet a requirement and the team can run an
// event store.
type Advice struct {
	Use     Architecture `json:"use"`
	Reasons []Reason     `json:"reasons"` // the arguments for Use
	Gaps    []Gap        `json:"gaps"`    // what CDC lacks, whichever is recommended
}

// A Reason is an argument for an architecture.
type Reason string

// The reasons for event sourcing.
const (
	NeedsHistory   Reason = "needs-history"    // rebuilds or audits reach beyond the retention
	NeedsIntent    Reason = "needs-intent"     // the audit asks why, and row changes do not say
	ManyReadModels Reason = "many-read-models" // several that change often; never decisive alone
)

// The reasons for CDC.
const (
	RetentionSuffices Reason = "retention-suffices"
	NeverRebuilt      Reason = "never-rebuilt"
	NoAudit           Reason = "no-audit"
	AuditMet          Reason = "audit-met" // row changes are a sufficient audit trail
	NoEventStore      Reason = "cannot-run-event-store"
)

// A Gap is something that CDC would need in order to meet the requirements.
type Gap string

// The gaps of CDC.
const (
	ShortRetention  Gap = "short-retention"
	NoReasonColumn  Gap = "no-reason-column"
	InvisibleEvents Gap = "invisible-events" // some events change no row
	NoSnapshot      Gap = "no-snapshot"      // a rebuild misses the rows that have not changed lately
)

// manyReadModels is the count at which read models that change every year favour an event log.
const manyReadModels = 3

func (s *Scenario) advise(intents intentWeights) Advice {
	m := s.ReadModels
	// The retention must cover what read models will need, not only the history so far.
	retained := s.CDC.Retention >= m.Back
	needsHistory := !retained && (*m.Changes > 0 || m.Audit != auditNone)
	needsReasons := m.Audit == auditWhy && intents.recovered < intents.visible
	needsRows := m.Audit == auditWhy && intents.visible < intents.total

	a := Advice{Gaps: []Gap{}}
	a.Gaps = appendIf(a.Gaps, needsHistory, ShortRetention)
	a.Gaps = appendIf(a.Gaps, needsReasons, NoReasonColumn)
	a.Gaps = appendIf(a.Gaps, needsRows, InvisibleEvents)
	if len(a.Gaps) > 0 && s.CanRunEventStore {
		a.Use = EventSourcing
		a.Reasons = appendIf(a.Reasons, needsHistory, NeedsHistory)
		a.Reasons = appendIf(a.Reasons, needsReasons || needsRows, NeedsIntent)
		a.Reasons = appendIf(a.Reasons, m.Count >= manyReadModels && *m.Changes >= 1, ManyReadModels)
		return a
	}
	a.Use = ChangeDataCapture
	a.Reasons = appendIf(a.Reasons, retained, RetentionSuffices)
	a.Reasons = appendIf(a.Reasons, *m.Changes == 0, NeverRebuilt)
	a.Reasons = appendIf(a.Reasons, m.Audit == auditNone, NoAudit)
	a.Reasons = appendIf(a.Reasons, m.Audit != auditNone && len(a.Gaps) == 0, AuditMet)
	a.Reasons = appendIf(a.Reasons, !s.CanRunEventStore, NoEventStore)
	// A snapshot is only a setting of the connector, so it is no argument for event sourcing.
	a.Gaps = appendIf(a.Gaps, !s.CDC.Snapshot && s.CDC.Retention < m.At && *m.Changes > 0, NoSnapshot)
	return a
}

func appendIf[T any](list []T, applies bool, item T) []T {
	if applies {
		return append(list, item)
	}
	return list
}
