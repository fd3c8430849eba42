package finding

import (
	"fmt"
	"strings"
)

// detailUnits has the units of each code's numbers, by the name of the field. A unit that starts with % is that of a share.
var detailUnits = map[Code]map[string]string{
	Unexplained:      unexplainedUnits,
	WrongClient:      unexplainedUnits,
	WrongEncoding:    unexplainedUnits,
	UnevenNullKeys:   unexplainedUnits,
	SampledKeys:      {"Count": "records", "Total": "keys"},
	SharedKeys:       {"Count": "keys", "Total": "tenants"},
	SampledRecords:   {"Count": "records for each that was read", "Total": "records for each independent one", "Limit": "records"},
	SparseRecords:    {"Count": "records", "Total": "offsets"},
	UnusedMeasure:    {"Value": "times the load"},
	CountedDurations: {"Count": "records"},
	Coverage:         {"Count": "keys", "Total": "records", "Value": "% of the traffic", "Limit": "% of the traffic"},
	PartialScan:      {"Count": "partitions read or offsets missed"},

	KeysIgnored:     {"Count": "keys"},
	UnhashedRecords: {"Count": "records", "Total": "records"},
	WeakHash:        {"Value": "times the mean load"},
	UnevenBytes:     {"Count": "bytes", "Total": "bytes", "Value": "times the mean bytes", "Limit": "times the mean records"},

	FallsBehind:        {"Value": "% utilisation", "Limit": "% of normal capacity"},
	TemporaryOverload:  {"Value": "% utilisation"},
	UnluckyAssignment:  {"Value": "% of the assignments", "Limit": "% utilisation"},
	KeyExceedsThread:   {"Value": "% of a thread"},
	SmallFetches:       {"Value": "% utilisation"},
	FewLocks:           {"Value": "records/s", "Limit": "records/s"},
	LocksExpire:        {"Count": "records"},
	OverQuota:          {"Count": "records"},
	HotKeysUndetected:  {"Count": "keys", "Value": "records/s"},
	ReordersSharedKeys: {"Count": "keys"},

	PollTooSlow:      {"Count": "records", "Value": "s", "Limit": "s"},
	PlanContradicted: {"Count": "evictions", "Value": "% utilisation", "Limit": "% utilisation"},
	GroupTooLarge:    {"Count": "consumers", "Total": "consumers"},
	SharedLimit:      {"Count": "consumers", "Total": "partitions", "Value": "per second"},
	AboveLimit:       {"Value": "% utilisation", "Limit": "% utilisation"},
	UnknownSize:      {"Value": "records/s", "Limit": "bytes"},
	ShortRetention:   {"Value": "s", "Limit": "s"},
	SuspectKey:       {"Value": "% of the traffic"},
	PlanMovesKeys:    {"Value": "% of the traffic"},
	NoisyPlan:        {"Count": "records", "Total": "records", "Value": "% error"},
	ShortTrace:       {"Value": "times the mean rate"},
	ScaledDown:       {"Value": "per second", "Limit": "per second"},
	HiddenBursts:     {"Count": "records", "Total": "records"},
	BacktestFailed:   {"Value": "% utilisation"},
	HotKeysChange:    {"Value": "% of a thread"},
	TenantSurge:      {"Value": "% of the quota", "Limit": "% utilisation"},
}

var unexplainedUnits = map[string]string{"Count": "records", "Total": "records", "Value": "times the mean load"}

// withUnit formats the value of a field.
func (f Finding) withUnit(field string, value any) string {
	unit := detailUnits[f.Code][field]
	if f.Code == HiddenBursts && field == "Count" && f.Total == 0 { // The count is then the limit of a window's list.
		unit = "keys"
	}
	x, isFloat := value.(float64)
	switch {
	case unit == "":
		return fmt.Sprint(value)
	case strings.HasPrefix(unit, "%"):
		return rounded(100*x) + unit
	case isFloat:
		value = rounded(x)
	}
	return fmt.Sprint(value, " ", unit)
}

// rounded keeps four digits, so that a utilisation of 100.1% does not look like one of 100%.
func rounded(x float64) string {
	if x >= 1000 { // This avoids an exponent.
		return fmt.Sprintf("%.0f", x)
	}
	return fmt.Sprintf("%.4g", x)
}
