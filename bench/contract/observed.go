package contract

import (
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/partition"
)

// Settings returns what the contracts state about the topic of a sample.
func Settings(contracts []*Contract) (s ingest.Settings) {
	for _, c := range contracts {
		s.Partitions = append(s.Partitions, c.Partitions)
		if !c.ClientAssumed {
			s.Clients = append(s.Clients, c.Client)
		}
		if c.statesEncoding() {
			s.Encoding = &c.KeyEncoding
		}
	}
	return s
}

func (c *Contract) statesEncoding() bool {
	return c.lines[keyEncodingField] > 0 || c.KeyEncoding != partition.Raw
}

// UseDetected takes the client and key encoding from the topic if the contract states none.
func (c *Contract) UseDetected(t *ingest.Topic) {
	if t.Detected == "" {
		return
	}
	if c.ClientAssumed {
		c.Client = t.Clients[0]
	}
	if !c.statesEncoding() {
		c.KeyEncoding, c.encodingDetected = t.Encoding, true
	}
}

// observedTopic returns the topic whose measured loads the check uses, or nil. A contract
// describes the real topic, so measurements apply even if it names the wrong client.
// Only a proposed change is simulated.
func (k *checker) observedTopic() *ingest.Topic {
	if k.topic == nil || k.Placement != nil {
		return nil
	}
	t := *k.topic
	t.WhatIf = k.client != k.Client ||
		k.baseline != nil && k.baseline.Contract != nil && k.sideOf(k.baseline.Contract).Mapping != k.proposed().Mapping
	return &t
}
