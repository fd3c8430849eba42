package views

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/detect"
	"github.com/keyspread/keyspread/reports"
)

type clientList struct {
	Schema  string        `json:"schema"`
	Clients []clientEntry `json:"clients"`
}

type clientEntry struct {
	Name      string   `json:"client"`
	Aliases   []string `json:"aliases"`
	System    string   `json:"system"`
	Unit      string   `json:"unit"`
	Hash      string   `json:"hash"`
	Reduction string   `json:"reduction"`
	Formula   string   `json:"formula"`
	NullKey   string   `json:"nullKey"`
	EmptyKey  string   `json:"emptyKey"`
	OtherKeys string   `json:"otherKeys"`
	Default   bool     `json:"default"`
	Option    string   `json:"option"`
	Checked   string   `json:"checked"`
	Version   string   `json:"version"`
	Source    string   `json:"source"`
	Caveats   []string `json:"caveats"`
	Notes     []string `json:"notes"`
}

// Clients describes client presets.
func Clients(presets []*partition.Client) *reports.Document {
	l := &clientList{Schema: schema("clients")}
	for _, c := range presets {
		l.Clients = append(l.Clients, clientEntry{
			Name: c.Name, Aliases: nonNil(c.Aliases), System: c.System, Unit: c.Unit,
			Hash: c.Hash.Name, Reduction: c.Reduction.Name, Formula: c.Reduction.Formula,
			NullKey: c.Null.String(), EmptyKey: c.Empty.String(), OtherKeys: c.Keyed.String(),
			Default: c.Default, Option: c.Option, Checked: string(c.Checked), Version: c.Version, Source: c.Source,
			Caveats: nonNil(c.Caveats), Notes: nonNil(c.Notes),
		})
	}
	return clients(l)
}

func clients(l *clientList) *reports.Document {
	var csv reports.Table
	d := &reports.Document{Title: "Client presets", Result: l, Rows: csv.Each}
	t := d.Table("")
	for _, c := range l.Clients {
		t.Add(text("client", c.Name), text("hash", c.Hash), text("null key", c.NullKey), text("verified", c.Checked),
			text("empty key", c.EmptyKey).Verbose(), text("aliases", strings.Join(c.Aliases, ", ")).Verbose())
		csv.Add(text("client", c.Name), text("system", c.System), text("hash", c.Hash), text("reduction", c.Reduction),
			text("nullKey", c.NullKey), text("emptyKey", c.EmptyKey), text("option", c.Option), text("checked", c.Checked),
			boolean("default", c.Default), text("aliases", strings.Join(c.Aliases, " ")), text("version", c.Version),
			text("source", c.Source))
		d.Explain("%s: %s. Source: %s", c.Name, join(". Setting: ", c.Formula, c.Option), c.Source)
		for _, note := range slices.Concat(c.Caveats, c.Notes) {
			d.Explain("%s: %s", c.Name, note)
		}
	}
	d.Explain("In the formulas, n is the partition count, u is the unsigned hash, and i is the signed hash.")
	d.Note(`"run" presets are tested against the real client. "doc" presets follow its manual.`)
	return d
}

type detectResult struct {
	Schema        string     `json:"schema"`
	Finding       string     `json:"finding"`
	Conclusion    string     `json:"conclusion"`
	Partitions    int        `json:"partitions"`
	Samples       int        `json:"samples"`
	NullSamples   int        `json:"nullSamples"`
	EmptySamples  int        `json:"emptySamples"`
	Keys          int        `json:"keys"`
	Sampled       int        `json:"sampled"` // One in this many distinct keys was scored.
	Pairs         int        `json:"pairs"`
	Unexplained   int        `json:"unexplainedPairs"`
	Writers       []score    `json:"writers"`
	Scores        []score    `json:"scores"`
	SplitKeyCount int        `json:"keysOnSeveralPartitions"`
	SplitKeys     []splitKey `json:"severalPartitions"`
	Warnings      []string   `json:"warnings"`
}

type score struct {
	Clients     []string `json:"clients"`
	Mappings    []string `json:"mappings"`
	KeyEncoding string   `json:"keyEncoding"`
	Partitions  int      `json:"partitions"`
	Match       int      `json:"match"`
	Keys        int      `json:"keys"`
	Undecided   int      `json:"undecided"`
	Share       float64  `json:"share"`
	Chance      float64  `json:"chance"`
	Log10P      float64  `json:"log10P"`
	Significant bool     `json:"significant"`
	Description string   `json:"description"`
	Weight      *float64 `json:"weight,omitempty"`
}

type splitKey struct {
	partition.KeyText
	Partitions []int `json:"partitions"`
}

// Detect shows which clients explain the observed partitions of keys.
func Detect(d detect.Detection) *reports.Document {
	convert := func(s detect.Score, weight *float64) score {
		return score{
			Clients: s.Clients, Mappings: s.Mappings, KeyEncoding: s.Encoding.String(), Partitions: s.Partitions,
			Match: s.Match, Keys: s.Keys, Undecided: s.Skipped, Share: s.Share, Chance: s.Chance,
			Log10P: s.Log10P, Significant: s.Significant, Description: s.Description, Weight: weight,
		}
	}
	r := &detectResult{
		Schema: schema("detect"), Finding: d.Finding.String(), Conclusion: d.Conclusion, Partitions: d.Partitions,
		Samples: d.Samples, NullSamples: d.NullSamples, EmptySamples: d.EmptySamples, Keys: d.Keys, Sampled: d.Sampled,
		Pairs: d.Pairs, Unexplained: d.Unexplained, SplitKeyCount: d.SplitKeyCount, Warnings: nonNil(d.Warnings),
		Writers: []score{}, Scores: []score{}, SplitKeys: []splitKey{},
	}
	for _, s := range d.Scores {
		r.Scores = append(r.Scores, convert(s, nil))
	}
	for _, w := range d.Writers {
		r.Writers = append(r.Writers, convert(w.Score, &w.Weight))
	}
	for _, k := range d.SplitKeys {
		r.SplitKeys = append(r.SplitKeys, splitKey{partition.TextOf(k.Key), k.Partitions})
	}
	return detection(r)
}

func detection(r *detectResult) *reports.Document {
	var csv reports.Table
	d := &reports.Document{
		Title: "Client detection", Summary: []string{sentence(r.Conclusion)}, Warnings: r.Warnings, Result: r, Rows: csv.Each,
		Basis: fmt.Sprintf("Measured: %s, %s.", units.Plural(r.Samples, "record"), units.Plural(r.Keys, "key")),
	}
	t := d.Table("")
	for _, s := range r.Scores {
		t.Add(text("clients", list(s.Clients, 2)), text("key encoding", s.KeyEncoding), count("partitions", s.Partitions),
			share("keys matched", s.Share), share("random match", s.Chance))
		csv.Add(text("clients", strings.Join(s.Clients, " ")), text("mapping", strings.Join(s.Mappings, " or ")),
			text("keyEncoding", s.KeyEncoding), count("partitions", s.Partitions), count("match", s.Match),
			count("keys", s.Keys), share("share", s.Share), share("chance", s.Chance))
	}
	t.Rows = first(t.Rows, 5)
	if r.Sampled > 1 {
		d.Note("Only one in %d distinct keys was scored, because the input is large.", r.Sampled)
	}
	for _, k := range first(r.SplitKeys, 1) {
		d.Note("Found %s on more than one partition, such as %s (%s).", units.Plural(r.SplitKeyCount, "key"),
			keyName(k.KeyText), cmp.Or(list(k.Partitions, 8), "many"))
	}
	return d
}
