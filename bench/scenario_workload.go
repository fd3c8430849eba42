package bench

import (
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// traffic returns the parameters of the stream. The error is a law that cannot be
// read, with its path.
func (s *Scenario) traffic() (workload.Traffic, string, error) {
	w := s.Workload
	t := workload.Traffic{
		Duration: time.Duration(w.Duration), Rate: float64(w.Rate), Profile: s.inputs.profile,
		Key: workload.Scope(w.Key), Order: workload.Scope(w.Order),
		NullShare: float64(w.NullShare), Producers: w.Producers,
	}
	if w.Arrivals != nil {
		t.Arrivals = w.Arrivals.Value.arrivals()
	}
	if w.Sizes != nil {
		t.Sizes = w.Sizes.Value.sizes()
	}
	if w.Sessions != nil && t.Key == workload.BySession { // so that another key can be tried by changing one field
		t.Sessions = workload.Sessions{Duration: time.Duration(w.Sessions.Duration), Records: w.Sessions.Records}
	}
	if r := w.Replay; r != nil {
		t.Replay = &workload.Replay{Trace: s.inputs.trace, Speed: r.Speed, Repeat: r.Repeat}
	}
	for _, p := range []struct {
		path string
		from *Population
		to   *workload.Population
	}{{"users", w.Users, &t.Users}, {"tenants", w.Tenants, &t.Tenants}, {"groups", w.Groups.population(), &t.Groups}} {
		if p.from == nil {
			continue
		}
		p.to.Count = p.from.Count
		p.to.Distribution = workload.Uniform{}
		if p.from.Distribution != "" {
			law, err := workload.ParseDistribution(string(p.from.Distribution))
			if err != nil {
				return t, "workload." + p.path + ".distribution", err
			}
			p.to.Distribution = law
		}
	}
	if w.Groups != nil {
		t.Group = w.Groups.Name
	}
	for i, h := range w.Hot {
		key, err := s.hotKey(h.Key)
		if err != nil {
			return t, fmt.Sprintf("workload.hot[%d].key", i), err
		}
		t.Hot = append(t.Hot, workload.HotKey{Key: key, Rate: float64(h.Rate), From: time.Duration(h.From), To: time.Duration(h.To)})
	}
	return t, "", nil
}

// hotKey returns the key of a name in the table of the stream: keys that were read
// from a file are bytes, others are texts that are encoded later.
func (s *Scenario) hotKey(name string) (string, error) {
	if !s.keysEncoded() {
		return name, nil
	}
	key, err := s.Encoding.AppendKey(nil, name)
	return string(key), err
}

// keysEncoded reports whether the keys of the stream are encoded already.
func (s *Scenario) keysEncoded() bool { return s.inputs.trace != nil || s.inputs.profile != nil }

func (g *Groups) population() *Population {
	if g == nil {
		return nil
	}
	return &Population{g.Count, g.Distribution}
}

// duration returns how long the run lasts, 0 if the traffic cannot be made.
func (s *Scenario) duration() units.Duration {
	if s.Workload.Duration > 0 || s.inputs.trace == nil {
		return s.Workload.Duration
	}
	t, _, err := s.traffic()
	if err != nil || t.Validate() != nil {
		return 0
	}
	return units.Duration(t.Length())
}

func (s *Scenario) HasSizes() bool { return s.Workload.Sizes != nil || s.inputs.hasBytes }

// useProfile makes the keys of a profile those of the records, whoever the users were,
// unless they come from a trace.
func (s *Scenario) useProfile() {
	if w := &s.Workload; w.Replay == nil {
		w.Users, w.Tenants, w.Groups, w.Sessions = nil, nil, nil, nil
		w.Key, w.Order, w.Profile = "", "", "keys"
	}
}

// Traffic returns the parameters of the record stream.
func (s *Scenario) Traffic() (workload.Traffic, error) {
	t, _, err := s.traffic()
	return t, err
}

// EncodeKeys returns the keys of the stream as the client serialises them.
func (s *Scenario) EncodeKeys(keys *partition.KeyTable) (*partition.KeyTable, error) {
	if s.keysEncoded() || s.Encoding == partition.Raw {
		return keys, nil
	}
	keys, err := keys.Encode(s.Encoding)
	if err != nil {
		return nil, fmt.Errorf("key encoding %s: %w", s.Encoding, err)
	}
	return keys, nil
}
