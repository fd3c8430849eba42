package bench

import (
	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
)

// What fields of one struct say together is checked when they are decoded, and the
// schema says it, too.

// Check implements config.Checker.
func (s *Service) Check() (string, *config.Problem) {
	switch {
	case s.Rate == nil && len(s.Quantiles) == 0:
		return "rate", config.Problemf("write for example rate: 6000/s", "is missing")
	case s.Rate != nil && len(s.Quantiles) > 0:
		return "quantiles", config.Problemf("leave out one of rate and quantiles", "the rate says already how long records take")
	}
	return "", nil
}

// JSONSchemaExtend says the same.
func (Service) JSONSchemaExtend(s *jsonschema.Schema) {
	s.OneOf = []*jsonschema.Schema{{Required: []string{"rate"}}, {Required: []string{"quantiles"}}}
}

// Check implements config.Checker.
func (m *MemberChange) Check() (string, *config.Problem) {
	switch {
	case m.Stop && m.Speed != nil:
		return "", config.Problemf("leave out one of them", "a member that stops has no speed")
	case !m.Stop && m.Speed == nil:
		return "", config.Problemf("write stop: true or speed: 0.5", "it does not say what changes")
	case m.SessionTimeout != nil && !m.Stop:
		return "sessionTimeout", config.Problemf("write stop: true", "only a member that stops leaves its group")
	case m.Stop && m.Until == nil && m.SessionTimeout == nil:
		return "until", config.Problemf("write for example until: 2m, or sessionTimeout: 10s for a group that notices", "member %d never returns, so that nobody reads its partitions", m.Member)
	}
	return "", nil
}

// JSONSchemaExtend says the same.
func (MemberChange) JSONSchemaExtend(s *jsonschema.Schema) {
	stops := jsonschema.NewProperties()
	stops.Set("stop", &jsonschema.Schema{Const: true})
	stops.Set("speed", jsonschema.FalseSchema)
	slows := jsonschema.NewProperties()
	slows.Set("stop", &jsonschema.Schema{Const: false})
	slows.Set("sessionTimeout", jsonschema.FalseSchema)
	s.OneOf = []*jsonschema.Schema{
		{Required: []string{"stop"}, Properties: stops, AnyOf: []*jsonschema.Schema{{Required: []string{"until"}}, {Required: []string{"sessionTimeout"}}}},
		{Required: []string{"speed"}, Properties: slows},
	}
}

// JSONSchemaExtend says that users come from one place, and that a trace has times
// of its own; [ReadScenario] finds it in the traffic.
func (Workload) JSONSchemaExtend(s *jsonschema.Schema) {
	without := func(names ...string) *jsonschema.Schema {
		properties := jsonschema.NewProperties()
		for _, name := range names {
			properties.Set(name, jsonschema.FalseSchema)
		}
		return &jsonschema.Schema{Properties: properties}
	}
	users, profile, replay := without("profile", "replay"), without("users", "replay"), without("users", "profile", "rate", "arrivals")
	users.Required, profile.Required, replay.Required = []string{"users", "duration", "rate"}, []string{"profile", "duration", "rate"}, []string{"replay"}
	s.OneOf = []*jsonschema.Schema{users, profile, replay}
	needs := func(key, field string) {
		is, then := jsonschema.NewProperties(), &jsonschema.Schema{Required: []string{field}}
		is.Set("key", &jsonschema.Schema{Const: key})
		s.AllOf = append(s.AllOf, &jsonschema.Schema{If: &jsonschema.Schema{Required: []string{"key"}, Properties: is}, Then: then})
	}
	needs("session", "sessions")
	needs("group", "groups")
}

// Check implements config.Checker.
func (l *logNormalSizes) Check() (string, *config.Problem) {
	if l.Max > 0 && l.Max < l.Median {
		return "max", config.Problemf("write the larger number as max", "%s is below the median, %s", l.Max, l.Median)
	}
	return "", nil
}
