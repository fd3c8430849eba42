package traffic

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
)

// Assumptions lists the defaults that [ParseKeySpace] applies to a description, so that a report can say what was assumed. For
// example, "keys=1000" assumes that all keys are equally busy. It returns nil if the description is invalid.
//
// key is the value of [Traffic.Key] that the description is used with, and may be empty. If the key is the tenant, the number
// and the sizes of the users hardly affect a result, so those assumptions are marked as minor.
func Assumptions(description, key string) (list []finding.Assumption) {
	d, err := parseKeySpace(description)
	if err != nil {
		return nil
	}
	parts := splitDistribution(description)
	states := func(options ...string) bool {
		return slices.ContainsFunc(parts, func(part token) bool {
			name, _, _ := part.cut("=")
			return slices.Contains(options, name.text)
		})
	}
	_, _, err = parseDistribution(description, parts)
	hasDistribution := err == nil
	byTenant := key == ByTenant || key == "" && d.Key == ByTenant

	keys := float64(d.KeyCount)
	if d.TopKey == 0 && !hasDistribution && d.KeyCount > 1 {
		list = append(list, finding.Assumption{Setting: finding.EvenKeys, Value: keys, Minor: byTenant})
	} else if !states(keysOption, usersOption) {
		list = append(list, finding.Assumption{Setting: finding.KeyCount, Value: keys, Minor: byTenant})
	}
	if !states(othersOption) {
		list = append(list, AssumedOthers(d.Users(), d.Tenants)...)
	}
	if d.Tenants.Count > 1 && d.Tenants.Top == 0 {
		list = append(list, finding.Assumption{Setting: finding.EvenTenants, Value: float64(d.Tenants.Count)})
	}
	if !states(recordsOption) {
		list = append(list, finding.Assumption{Setting: finding.DrawnRecords, Value: DefaultRecords, Minor: true})
	}
	for i := range list {
		list[i].Name = description
	}
	return list
}

// AssumedOthers lists what is assumed about the users and the tenants after the largest, if only [Population.Top] is known:
// the shares that [FitZipf] gives to up to three of them. Either population may be the zero value.
func AssumedOthers(users, tenants Population) (list []finding.Assumption) {
	if shares := users.nextShares(); shares != nil {
		list = append(list, finding.Assumption{Setting: finding.OtherKeys, Values: shares, Unit: finding.Share})
	}
	if shares := tenants.nextShares(); shares != nil {
		list = append(list, finding.Assumption{Setting: finding.OtherTenants, Values: shares, Unit: finding.Share})
	}
	return list
}

// nextShares returns the shares of up to three members after the largest, or nil unless they are fitted to Top.
func (p Population) nextShares() []float64 {
	if p.Top == 0 || p.EqualOthers || p.Count <= 2 { // The second of two members has whatever is left.
		return nil
	}
	weights := make([]float64, min(p.Count, 4))
	p.Shape().fill(weights, 1, p.Count)
	var shares []float64
	for _, w := range weights[1:] {
		shares = append(shares, p.Top*w/weights[0])
	}
	return shares
}
