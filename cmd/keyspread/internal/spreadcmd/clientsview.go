package spreadcmd

import (
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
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

// ClientsView describes client presets.
func ClientsView(presets []*partition.Client) *document.Document {
	l := &clientList{Schema: layout.Schema("clients")}
	for _, c := range presets {
		l.Clients = append(l.Clients, clientEntry{
			Name: c.Name, Aliases: nonNil(c.Aliases), System: c.System, Unit: c.Unit,
			Hash: c.Hash(), Reduction: c.Reduction(), Formula: c.Formula(),
			NullKey: c.Null.String(), EmptyKey: c.Empty.String(), OtherKeys: c.Keyed.String(),
			Default: c.Default, Option: c.Option, Checked: string(c.Checked), Version: c.Version, Source: c.Source,
			Caveats: nonNil(c.Caveats), Notes: nonNil(c.Notes),
		})
	}
	var csv document.Table
	d := &document.Document{Title: "Client presets", Result: l, Rows: csv.Each}
	t := d.Table("")
	for _, c := range l.Clients {
		t.Add(cell.Text("client", c.Name), cell.Text("hash", c.Hash), cell.Text("null key", c.NullKey),
			cell.Text("verified", c.Checked),
			cell.Text("empty key", c.EmptyKey).Verbose(), cell.Text("aliases", strings.Join(c.Aliases, ", ")).Verbose())
		csv.Add(cell.Text("client", c.Name), cell.Text("system", c.System), cell.Text("hash", c.Hash),
			cell.Text("reduction", c.Reduction),
			cell.Text("nullKey", c.NullKey), cell.Text("emptyKey", c.EmptyKey), cell.Text("option", c.Option),
			cell.Text("checked", c.Checked),
			cell.Bool("default", c.Default), cell.Text("aliases", strings.Join(c.Aliases, " ")), cell.Text("version", c.Version),
			cell.Text("source", c.Source))
		d.Explain("%s: %s. Source: %s", c.Name, c.Formula, c.Source)
		if c.Option != "" {
			d.Explain("%s: Setting: %s.", c.Name, c.Option)
		}
		for _, note := range slices.Concat(c.Caveats, c.Notes) {
			d.Explain("%s: %s", c.Name, note)
		}
	}
	d.Explain("In the formulas, n is the partition count, u is the unsigned hash, and i is the signed hash.")
	d.Legend = []document.Term{
		{Name: "null key", Meaning: "how the client places a record without a key"},
		{Name: "verified", Meaning: "run: tested against the real client; doc: follows its manual"},
	}
	return d
}
