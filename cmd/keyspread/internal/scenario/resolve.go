package scenario

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition"
)

// This file makes a scenario ready to run, whether it comes from a file or was built.

// The defaults of a scenario.
const (
	DefaultSeed       = 1
	DefaultPartitions = 12
)

// Resolve fills in the defaults, loads the input and validates the scenario. Call it once. The errors are those of [Read].
func (s *Scenario) Resolve(o Options) error {
	stated := *s
	s.setDefaults()
	if err := s.loadInputs(stated.Topic, o); err != nil {
		return err
	}
	for _, resolve := range []func() *finding.FieldError{s.resolveTraffic, s.resolveKafka} {
		if err := s.check(resolve).Err(); err != nil {
			return err
		}
	}
	errs := s.check(s.checkNames, s.checkConsumerChanges, s.checkExperiments)
	if errs == nil {
		errs = s.check(s.rescaleLargest)
	}
	if errs == nil && o.Standard && s.Strategies == nil && (s.builtFrom != nil || s.describesOnlyTraffic()) {
		if err := s.useStandard(s.experiment(s.Topic.Partitions[0]), o); err != nil {
			return err
		}
	}
	if s.Strategies == nil {
		s.Strategies = []Spec{SpecOf(new(strategy.KeyHash))}
	}
	s.markTenants()
	errs = append(errs, s.check(
		s.checkListedKeys,
		func() *finding.FieldError { return s.checkStrategies(o.Strategies != nil || o.Varied) },
		func() *finding.FieldError { return s.checkAsserts(o) },
	)...)
	if errs != nil {
		return errs.Err()
	}
	if o.Strategies != nil { // The name salted selects all that a file lists, which may include salted-chosen.
		s.Strategies = distinct(s.Strategies)
	}
	var variants []Variant
	for _, spec := range s.Strategies {
		variants = append(variants, Variant{Spec: spec})
	}
	s.setVariants(variants)
	s.assumptions = s.assumed(&stated)
	return nil
}

// check runs some checks, and returns their errors with the place in the file or the flag that is to blame.
func (s *Scenario) check(checks ...func() *finding.FieldError) (errs config.Errors) {
	for _, check := range checks {
		if problem := check(); problem != nil {
			errs.Add(s.errorAt(problem.Field, problem.Problem, problem.Fix))
		}
	}
	return errs
}

// Attribute says that a flag has replaced the field at a path, so that errors name that flag and not the file.
func (s *Scenario) Attribute(path, flag string) {
	if s.flags == nil {
		s.flags = map[string]string{}
	}
	s.flags[path] = flag
}

func (s *Scenario) errorAt(path, problem, fix string) *config.Error {
	for field, flag := range s.flags {
		if isWithin(path, field) {
			return &config.Error{Name: flag, Field: path, Problem: problem, Fix: fix}
		}
	}
	return s.document.ErrorAt(path, problem, fix)
}

func (s *Scenario) setDefaults() {
	if s.Topic.Partitions == nil {
		s.Topic.Partitions = []int{DefaultPartitions}
	}
	s.Topic.Client = cmp.Or(s.Topic.Client, "java")
	s.Topic.KeyEncoding = cmp.Or(s.Topic.KeyEncoding, "raw")
	s.Consumers.Model = cmp.Or(s.Consumers.Model, KafkaClients)
	if s.Workload.Arrivals == nil && s.Workload.Replay == nil {
		s.Workload.Arrivals = new(Arrivals)
		s.Workload.Arrivals.Choose("poisson")
	}
	s.Workload.Key = cmp.Or(s.Workload.Key, traffic.ByUser)
}

// markTenants gives the listed tenants their kind, so that they get the same pseudonyms as in results.
func (s *Scenario) markTenants() {
	mark := func(names []partition.Name) {
		for i, name := range names {
			names[i] = partition.TenantName(name.Reveal())
		}
	}
	mark(s.NoisyTenants)
	for _, spec := range s.Strategies {
		if policy, ok := spec.Value.(strategy.TenantPolicy); ok && policy.Policy().Quota != nil {
			listed := policy.Policy().Quota.Tenants
			for i := range listed {
				listed[i].Tenant = partition.TenantName(listed[i].Tenant.Reveal())
			}
		}
		switch v := spec.Value.(type) {
		case *strategy.Dedicated:
			mark(v.Tenants)
		case *strategy.PerTenant:
			for _, pool := range v.Pools {
				mark(pool.Tenants)
			}
		}
	}
}
