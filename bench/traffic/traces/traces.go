// Package traces holds the real data that keyspread ships, for the command's examples and for the standard workloads.
package traces

import "embed"

//go:embed *.csv.zst
var embedded embed.FS

// files maps the name of a data set to its file.
var files = map[string]string{
	// The first 100,000 US domestic flights of 2001, counted by origin airport. The source is that of "flights".
	"airports": "airports-2001.csv.zst",
	// The first 25,000 US domestic flights of 2001, in order of departure. The key is the route, the
	// tenant is the origin airport, and the distance in miles serves as the record size. Source: US
	// Bureau of Transportation Statistics on-time data (public US government data), from the npm
	// package vega-datasets 3.2.1.
	"flights": "flights-2001.csv.zst",
	// Monthly downloads of the 5,000 most downloaded npm packages. The key is the package and the
	// tenant is its scope. Source: npm registry download counts, autumn 2026.
	"npm": "npm-downloads.csv.zst",
	// A sample of 39,244 Wikipedia edits on 12 September 2015, in which bots start and stop. The key is the editor,
	// replaced by a number, and the tenant is the wiki. Source: the wikiticker sample in the Maven artifact
	// org.apache.druid:druid-sql:28.0.0:tests (Apache-2.0).
	"wikipedia": "wikipedia-edits.csv.zst",
}

// Lookup returns the data set "airports", "flights", "npm" or "wikipedia", and the name of its file. The content is CSV
// with a header, compressed with zstd.
func Lookup(name string) (content []byte, file string, ok bool) {
	content, err := embedded.ReadFile(files[name])
	return content, files[name], err == nil
}
