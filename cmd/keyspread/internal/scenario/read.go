package scenario

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/textfile"
)

// Options say how a scenario is changed, and how its inputs are read. The zero value uses a file as it is written.
type Options struct {
	// Strategies, if not nil, selects strategies by name. A strategy that the scenario does not list gets default
	// parameters. See also [AllStrategies].
	Strategies []string
	// Set holds the values of --set, such as workload.rate=80000/s or strategies[1].salted.salts=16.
	Set []string
	// Swept is like Set for one value of each --sweep, and is applied after it.
	Swept []Setting
	// Varied says that the scenario is one of a sweep. Strategies may then repeat, and an assertion may name any of its values.
	Varied bool
	// HasSpeed says that the caller will set the speed of the consumers, so that the file need not have one.
	HasSpeed bool

	// Standard compares the usual strategies, and not key hashing alone, if the scenario asks no question of its own.
	Standard bool
	// Open returns the decompressed content of a trace or profile, and its name for messages. The
	// default is [Opener] for the scenario's directory.
	Open func(name string) (io.ReadCloser, string, error)
	// Files configures the input readers. Its field Stated is ignored.
	Files formats.Options
}

// Paths returns the fields that Set and Swept name.
func (o Options) Paths() (paths []string) {
	for _, set := range o.Set {
		path, _, _ := strings.Cut(set, "=")
		paths = append(paths, strings.TrimSpace(path))
	}
	for _, s := range o.Swept {
		paths = append(paths, s.Path)
	}
	return paths
}

// Overrides reports whether Set or Swept names a field, a part of it, or the section that has it.
func (o Options) Overrides(field string) bool {
	return slices.ContainsFunc(o.Paths(), func(path string) bool { return isWithin(path, field) || isWithin(field, path) })
}

// isWithin reports whether a path is that of a field, or of one of its parts.
func isWithin(path, field string) bool {
	rest, found := strings.CutPrefix(path, field)
	return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// edits returns the changes of Set and Swept.
func (o Options) edits() []config.Edit {
	return append([]config.Edit{config.Overrides(o.Set)}, sweepEdits(o.Swept, "")...)
}

// sweepEdits converts swept values to edits, and puts a prefix before each path.
func sweepEdits(settings []Setting, prefix string) (list []config.Edit) {
	for _, s := range settings {
		list = append(list, func(d *config.Document) error { return d.Set(prefix+s.Path, s.Value, "--sweep "+s.Path+"="+s.Value) })
	}
	return list
}

// Read reads a scenario, and makes it ready to run. The name appears in errors. Invalid input yields a [*config.Error] or
// [config.Errors].
func Read(r io.Reader, name string, o Options) (*Scenario, error) {
	file, err := ReadFile(r, name)
	if err != nil {
		return nil, err
	}
	s, err := file.Decode(o)
	if err != nil {
		return nil, err
	}
	if err := s.Resolve(o); err != nil {
		return nil, err
	}
	return s, nil
}

// A File is the text of a scenario. It can be decoded several times, with different options.
type File struct {
	name string
	text []byte
}

// ReadFile reads a scenario file into memory without decoding it. The name appears in errors.
func ReadFile(r io.Reader, name string) (*File, error) {
	text, err := textfile.ReadAll(r, limits.Document)
	if err != nil && len(text) <= limits.Document { // Decode refuses a longer text.
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return &File{name, text}, nil
}

// Text returns the file as it was read.
func (f *File) Text() string { return string(f.text) }

// Decode returns what the file states after the changes of the options. A field that it omits stays zero, and no input is
// opened. The caller may change fields, and then calls [Scenario.Resolve]. The errors are those of [Read].
func (f *File) Decode(o Options) (*Scenario, error) {
	d, err := config.Parse(bytes.NewReader(f.text), f.name)
	if err != nil {
		return nil, err
	}
	migrate(d)
	s := &Scenario{Seed: DefaultSeed, document: d}
	// The edits come before the decoding, so that they can mend a file.
	edits := slices.Concat([]config.Edit{o.selectInFile}, o.edits(), []config.Edit{o.excuseSpeed, refuseRemoved})
	if err := d.Decode(s, edits...); err != nil {
		return nil, err
	}
	s.Workload.completeUsers()
	if rate := d.StringAt("workload.rate"); units.IsMeanRate(rate) && s.Workload.Arrivals == nil {
		return nil, d.ErrorAt("workload.rate", rate+" is a mean, but nothing describes the peak", fmt.Sprintf(
			"give the peak, such as %v for 3 times the mean, or add arrivals: poisson for a flat load",
			config.RecordRate(units.Round(3*float64(s.Workload.Rate), 3))))
	}
	return s, nil
}

// excuseSpeed gives a file without a speed any valid one, if the caller will replace that.
func (o Options) excuseSpeed(d *config.Document) error {
	if !o.HasSpeed || d.At("consumers.service.rate") != nil || d.At("consumers.service.quantiles") != nil {
		return nil
	}
	return d.Set("consumers.service.rate", "1/s", "")
}

// Question returns the scenario's question without opening its inputs, or "" if the file is invalid.
func (f *File) Question() string {
	s, err := f.Decode(Options{})
	if err != nil {
		return ""
	}
	return s.Question
}

// StatesSeed reports whether the file or an override has given the seed, for which 0 is a valid value.
func (s *Scenario) StatesSeed() bool { return s.document.At("seed") != nil }
