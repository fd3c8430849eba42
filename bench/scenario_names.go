package bench

import (
	"strings"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// Texts that are one of several names.
type (
	KeyScope            string // what a key is of
	OrderScope          string // whose order matters
	Threads             string // who works on one record at a time
	Assignor            string // which member gets which partitions
	Migration           string // how partitions are added, see sim.Migration
	ServiceDistribution string // how service times vary
	ClientName          string // a preset of package partition
)

// Names implement config.Enum.
func (KeyScope) Names() []string {
	return []string{string(workload.ByUser), string(workload.BySession), string(workload.ByTenant), string(workload.ByTenantUser), string(workload.ByGroup)}
}
func (OrderScope) Names() []string {
	return []string{string(workload.ByKey), string(workload.ByUser), string(workload.ByTenant)}
}
func (Threads) Names() []string  { return []string{"per-member", "per-partition"} }
func (Assignor) Names() []string { return []string{"cooperative-sticky", "round-robin", "range"} }
func (Migration) Names() []string {
	return []string{sim.AtOnce.String(), sim.DrainFirst.String(), sim.NewTopic.String()}
}
func (ServiceDistribution) Names() []string { return []string{"constant", "exponential"} }

// JSONSchema lists the presets, and the custom mappings with their parameters.
func (ClientName) JSONSchema() *jsonschema.Schema {
	var names []string
	for _, c := range partition.Clients() {
		names = append(names, c.Name)
	}
	var with []string
	for _, m := range partition.CustomMappings() {
		names = append(names, m.Name)
		if m.Parameter != "" {
			with = append(with, m.Name+":"+m.Pattern)
		}
	}
	custom := &jsonschema.Schema{Type: "string", Pattern: "^(" + strings.Join(with, "|") + ")$"}
	return &jsonschema.Schema{AnyOf: []*jsonschema.Schema{config.EnumSchema(names), custom}}
}
