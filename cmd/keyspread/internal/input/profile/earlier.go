package profile

import (
	"cmp"
	"encoding/json"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement/cluster"
)

// ScanRemark is what an earlier release has noted about its scan, in the words of Description.
const ScanRemark finding.Code = "scan-remark"

// UnmarshalJSON also reads the members that scans had in earlier releases.
func (s *Scan) UnmarshalJSON(text []byte) error {
	type today Scan
	saved := struct {
		*today
		KeyFrom  string              `json:"keyFrom"`
		Layout   *cluster.Assignment `json:"layout"`
		Sampled  bool                `json:"sampled"`
		Warnings []string            `json:"warnings"`
	}{today: (*today)(s)}
	if err := json.Unmarshal(text, &saved); err != nil {
		return err
	}
	s.KeyField = cmp.Or(s.KeyField, saved.KeyFrom)
	s.Assignment = cmp.Or(s.Assignment, saved.Layout)
	s.EffectiveWeight = cmp.Or(s.EffectiveWeight, s.SampleWeight) // Those releases took the records for independent.
	if saved.Sampled {
		saved.Warnings = append(saved.Warnings,
			"the counts are estimated from a sample of unknown size, whose noise can look like skew")
	}
	for _, warning := range saved.Warnings {
		s.Findings = append(s.Findings, finding.Finding{Code: ScanRemark, Description: warning})
	}
	return nil
}
