package dedupsim

import "fmt"

// longTTL is how many times the longest redelivery a TTL may be before it looks as
// if somebody wanted a history: an audit belongs in a table of its own.
const longTTL = 10

// judgeTTL compares the TTL with the longest redelivery. With one clock a TTL as
// long as the longest redelivery is enough, because expiry is strict; with several
// it is not, hence the margin.
func (r *SizeResult) judgeTTL() error {
	p := r.Parameters
	v := &r.TTL
	if p.LongestRedelivery == 0 {
		v.Verdict = "unknown"
		v.Text = "say how late a redelivery can come (retention, longest outage, replay lag): the ttl must be at least that, with a margin"
		return nil
	}
	v.Required = p.LongestRedelivery + *p.Margin
	if v.Required < p.LongestRedelivery {
		return fmt.Errorf("longest redelivery %s + margin %s: the sum is more than 292 years", p.LongestRedelivery, *p.Margin)
	}
	switch {
	case p.TTL < p.LongestRedelivery:
		v.Verdict = "short"
		v.Text = fmt.Sprintf("redeliveries come up to %s late and are forgotten after %s: what comes between is applied again; give a ttl of %s",
			p.LongestRedelivery, p.TTL, v.Required)
	case p.TTL < v.Required:
		v.Verdict = "no-margin"
		v.Text = fmt.Sprintf("%s covers redeliveries of %s, but not with clocks that differ or a restart that takes time; give a ttl of %s",
			p.TTL, p.LongestRedelivery, v.Required)
	case p.TTL/longTTL >= v.Required:
		v.Verdict = "long"
		v.Text = fmt.Sprintf("%s is %.0f times what redelivery needs (%s): a ttl is sized by redelivery; keep history in a table of its own",
			p.TTL, float64(p.TTL)/float64(v.Required), v.Required)
	case p.TTL == p.LongestRedelivery:
		v.Verdict = "enough"
		v.Text = fmt.Sprintf("%s covers redeliveries of %[1]s with the margin of 0s that was asked for: with one clock, and no restart that takes time", p.TTL)
	default:
		v.Verdict = "enough"
		v.Text = fmt.Sprintf("%s covers redeliveries of %s with a margin of %s", p.TTL, p.LongestRedelivery, p.TTL-p.LongestRedelivery)
	}
	return nil
}
