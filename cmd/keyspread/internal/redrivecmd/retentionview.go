package redrivecmd

import (
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// describeRetention adds the date of the first loss, the topic's limits, and how to remove them.
func describeRetention(d *document.Document, s *Status) {
	r := s.Retention
	date := time.Unix(0, int64(r.FirstLoss)).UTC().Format(time.RFC3339)
	switch left := time.Duration(r.FirstLoss - s.Time); {
	case r.FirstLoss == 0:
	case left > 0:
		d.Summarize("Kafka can delete the first of them in %s, at %s.", units.FormatSeconds(left.Seconds()), date)
	default:
		d.Summarize("Kafka can delete the first of them at any moment, because its retention ended at %s.", date)
	}
	if r.OriginalTopic != "" {
		d.Note("%s is only a reference to its record, so the date is that of topic %s. "+
			"To keep the record, raise retention.ms on topic %[2]s.", r.FirstRecord, r.OriginalTopic)
	}
	if r.Milliseconds != nil {
		describeLimits(d, *r.Milliseconds, *r.Bytes)
	}
	if !r.AtRisk {
		if r.Setting != "" {
			d.Note("To prevent a loss, set %s on topic %s.", r.Setting, s.Topic)
		}
		return
	}
	if r.Command != "" {
		d.Steps = []document.Step{{
			Action: "keep-dead-letters", Command: r.Command,
			Text: "To prevent a loss, have the topic keep its records for ever:",
		}}
	}
	d.Failure = "unresolved records may be lost within two days"
	for _, code := range []finding.Code{ExpiringLetters, FullTopic, UnknownRetention, UnsafeTopic} {
		if f, found := finding.Find(s.Findings, code); found {
			d.Checks = append(d.Checks, document.Check{
				Subject: s.Topic, Rule: string(code), Status: document.Failed, Message: lossMessage(f, r, date),
			})
		}
	}
}

func describeLimits(d *document.Document, milliseconds, bytes int64) {
	if milliseconds >= 0 {
		d.Note("The topic keeps a record for %s (retention.ms), whether or not it is resolved.",
			units.FormatSeconds(float64(milliseconds)*time.Millisecond.Seconds()))
	}
	if bytes >= 0 {
		d.Note("Once a partition exceeds %s (retention.bytes), Kafka deletes its oldest records at any age.",
			units.FormatBytes(float64(bytes)))
	}
}

// lossMessage is for standard error, which is all that a scheduler shows of a status that goes to a file.
func lossMessage(f finding.Finding, r *Retention, date string) string {
	switch {
	case f.Code == ExpiringLetters && r.OriginalTopic != "":
		return r.FirstRecord + " refers to a record whose retention ends at " + date + "; to keep it, raise retention.ms of topic " + r.OriginalTopic
	case f.Code == ExpiringLetters:
		return "the retention of " + r.FirstRecord + " ends at " + date + "; to keep it, run " + r.Command
	case f.Code == FullTopic:
		return "a partition is near its retention.bytes; to keep its records, run " + r.Command
	}
	return words.Risk(f)
}
