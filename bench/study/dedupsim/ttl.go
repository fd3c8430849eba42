package dedupsim

import "fmt"

// A TTL of longTTL times the required TTL or more is reported as too long.
const longTTL = 10

// checkTTL compares the TTL with the longest redelivery delay. Without clock skew an equal TTL is
// enough, because a record is still live at its expiry time.
func (r *SizeResult) checkTTL() error {
	p := r.Parameters
	v := &r.TTL
	if p.LongestRedelivery == 0 {
		v.Verdict = "unknown"
		v.Text = "Set --redelivery to check the TTL. It must cover the longest outage or replay, plus a margin."
		return nil
	}
	v.Required = p.LongestRedelivery + *p.Margin
	if v.Required < p.LongestRedelivery {
		return fmt.Errorf("longest redelivery %s + margin %s: the sum is more than 292 years", p.LongestRedelivery, *p.Margin)
	}
	switch {
	case p.TTL < p.LongestRedelivery:
		v.Verdict = "short"
		v.Text = fmt.Sprintf("Redeliveries arrive up to %s late, but records expire after %s. Use a TTL of %s.",
			p.LongestRedelivery, p.TTL, v.Required)
	case p.TTL < v.Required:
		v.Verdict = "no-margin"
		v.Text = fmt.Sprintf("A TTL of %s covers delays of %s with too little margin for clock skew and restarts. Use a TTL of %s.",
			p.TTL, p.LongestRedelivery, v.Required)
	case p.TTL/longTTL >= v.Required:
		v.Verdict = "long"
		v.Text = fmt.Sprintf("A TTL of %s is %.0f times the required %s. Shorten it and keep history in a separate table.",
			p.TTL, float64(p.TTL)/float64(v.Required), v.Required)
	case p.TTL == p.LongestRedelivery:
		v.Verdict = "enough"
		v.Text = fmt.Sprintf("A TTL of %s covers delays of %[1]s, assuming no clock skew or restart time.", p.TTL)
	default:
		v.Verdict = "enough"
		v.Text = fmt.Sprintf("A TTL of %s covers delays of %s with a margin of %s.", p.TTL, p.LongestRedelivery, p.TTL-p.LongestRedelivery)
	}
	return nil
}
