package main

import (
	"embed"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

//go:embed guides/*.md guides/reference/*.md
var guideFiles embed.FS

// guideSections lists the pages in reading order, which is neither the alphabet's nor that of the directory.
var guideSections = []struct {
	heading, dir string
	names        []string
}{
	{"How-to guides", "", []string{
		"new-topic", "choose-key", "hot-key", "noisy-tenant", "design-review", "lag", "ci", "consume", "replay", "repair",
	}},
	{"Reference", "reference", []string{
		"glossary", "worked-examples", "inputs", "large-inputs", "scan", "clients", "plan", "add-partitions", "deploy",
		"contracts", "scenarios", "metrics", "kafka-model", "dedup-sizing", "redrive", "rebuild",
	}},
}

// mergedGuides maps each topic that is a section of another page to that page. Users, help and errors name these topics.
var mergedGuides = map[string]string{
	"benchmarks": "ci", "connect": "scan", "lag-causes": "lag", "limits": "large-inputs", "plot": "design-review",
}

var guideCommand = command{
	name:    "guide",
	args:    "[NAME]",
	summary: "List the guides, or print one",
	define: func(r *runner) action {
		return func() (*document.Document, error) { return nil, printGuide(r) }
	},
}

func printGuide(r *runner) error {
	var names []string
	index := "Read a page with \"keyspread guide NAME\".\n"
	for _, section := range guideSections {
		index += "\n" + section.heading + ":\n"
		for _, name := range section.names {
			title, text, err := readGuide(section.dir, name)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(r.args, func(arg string) bool { return arg == name || mergedGuides[arg] == name }) {
				return r.out.Print(text)
			}
			names = append(names, name)
			index += fmt.Sprintf("  %-16s%s\n", name, title)
		}
	}
	if len(r.args) > 0 {
		names = append(names, slices.Sorted(maps.Keys(mergedGuides))...)
		return exit.Usagef("unknown guide %q; %s", r.args[0], config.Suggest(r.args[0], names))
	}
	return r.out.Print(index)
}

// readGuide returns a page in Markdown, and its first heading.
func readGuide(dir, name string) (title, text string, err error) {
	data, err := guideFiles.ReadFile(path.Join("guides", dir, name+".md"))
	text = string(data)
	title, _, _ = strings.Cut(strings.TrimPrefix(text, "# "), "\n")
	return title, text, err
}
