package rebuild

import (
	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/partition"
)

// A Repartition is the cost of adding partitions to an event log. Moved entities would have events
// on two partitions, so the log must be copied and the read models rebuilt.
type Repartition struct {
	From          int     `json:"from"`
	To            int     `json:"to"`
	Entities      int     `json:"entities"`
	EntitiesMoved int     `json:"entitiesMoved"`
	EventsCopied  int64   `json:"eventsCopied"`
	ReadModels    int     `json:"readModels"` // number to rebuild
	Seconds       float64 `json:"seconds"`    // per read model
}

func (s *Scenario) repartition(keys *partition.KeyTable, c *estimator) (*Repartition, error) {
	mapping := partition.Mapping{Client: client, Encoding: partition.Raw}
	churner, err := bench.NewChurner(keys, partition.Side{Mapping: mapping, Partitions: s.Partitions}, mapping)
	if err != nil {
		return nil, err
	}
	churn := churner.Churn(s.GrowTo)
	return &Repartition{
		From: s.Partitions, To: s.GrowTo, Entities: churn.Keys, EntitiesMoved: churn.KeysMoved,
		EventsCopied: backlogAt(int64(s.History.Events), s.History.Length, s.ReadModels.At, s.ReadModels.At), ReadModels: s.ReadModels.Count, Seconds: c.time(s.GrowTo).Seconds,
	}, nil
}
