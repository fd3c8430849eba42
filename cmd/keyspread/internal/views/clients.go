package views

import (
	"slices"
	"strings"

	"github.com/keyspread/keyspread/partition"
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
			Hash: c.Hash(), Reduction: c.Reduction(), Formula: c.Formula(),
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

// clientCaveats returns the caveats of a preset as one text.
func clientCaveats(name string) string {
	client, err := partition.Lookup(name)
	if err != nil {
		return ""
	}
	return strings.Join(client.Caveats, " ")
}
