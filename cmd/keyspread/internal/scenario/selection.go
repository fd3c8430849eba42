package scenario

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// This file applies the flag --strategy to a scenario.

// AllStrategies selects what a scenario lists, and every form of each other strategy that only places keys.
const AllStrategies = "all"

const strategyFlag = "--strategy"

// Selectable returns what [Options.Strategies] can name: each built-in strategy, followed by its further forms.
func Selectable() (list []strategy.Kind) {
	for _, kind := range strategy.Kinds() {
		list = append(list, formsOf(kind)...)
	}
	return list
}

// SelectableNames returns the names of [Selectable].
func SelectableNames() (names []string) {
	for _, kind := range Selectable() {
		names = append(names, kind.Name)
	}
	return names
}

func formsOf(kind strategy.Kind) []strategy.Kind {
	further := slices.DeleteFunc(strategy.Forms(), func(form strategy.Kind) bool { return strategy.Name(form.Default) != kind.Name })
	return slices.Insert(further, 0, kind)
}

// SelectsAll reports whether the options ask for [AllStrategies].
func (o Options) SelectsAll() bool { return slices.Equal(o.Strategies, []string{AllStrategies}) }

// startsFromStandard reports whether the rows include the usual strategies, unless a scenario has its own.
func (o Options) startsFromStandard() bool {
	return o.Standard && (o.Strategies == nil || o.SelectsAll())
}

// selectInFile applies [Options.Strategies] to a file before that is decoded, so that it can leave out an invalid strategy.
func (o Options) selectInFile(d *config.Document) error {
	asks := func(field string) bool { return d.At(field) != nil || o.Overrides(field) }
	if o.Strategies == nil || o.startsFromStandard() && !slices.ContainsFunc(questionFields, asks) {
		return nil
	}
	items, err := selected(o, func(name string) []*config.Node { return d.Choices("strategies", name) }, func(s Spec) *config.Node {
		text, _ := json.Marshal(s) // Neither fails for the defaults of a strategy.
		item, _ := config.ParseValue(string(text), strategyFlag)
		return item
	})
	d.Select("strategies", items, strategyFlag)
	return err
}

// selectStrategies applies [Options.Strategies] to the strategies that a scenario has.
func (s *Scenario) selectStrategies(o Options) (err error) {
	if o.Strategies == nil {
		return nil
	}
	listed := func(name string) []Spec {
		return slices.DeleteFunc(slices.Clone(s.Strategies), func(spec Spec) bool { return spec.Name != name })
	}
	s.Strategies, err = selected(o, listed, func(spec Spec) Spec { return spec })
	return err
}

// selected returns, for each name of the options, the items that are listed under it, or else a new one with its defaults.
func selected[T any](o Options, listed func(name string) []T, newItem func(Spec) T) (items []T, _ error) {
	names, err := o.selectedNames(func(name string) bool { return len(listed(name)) > 0 })
	kinds := Selectable()
	for _, name := range names {
		found := listed(name)
		if len(found) == 0 {
			kind := kinds[slices.IndexFunc(kinds, func(k strategy.Kind) bool { return k.Name == name })]
			found = []T{newItem(SpecOf(kind.Default))}
		}
		items = append(items, found...)
	}
	return items, err
}

// replaces reports whether the options select a further form of a strategy, and not the strategy as a scenario lists it.
func (o Options) replaces(name string) bool {
	return !slices.Contains(o.Strategies, name) && slices.ContainsFunc(strategy.Forms(), func(form strategy.Kind) bool {
		return strategy.Name(form.Default) == name && slices.Contains(o.Strategies, form.Name)
	})
}

// selectedNames returns [Options.Strategies] as names of [Selectable].
func (o Options) selectedNames(isListed func(name string) bool) (names []string, _ error) {
	if o.SelectsAll() {
		return allNames(isListed), nil
	}
	for _, name := range o.Strategies {
		// These rows of a plan are plain hashing, and differ only in the sizes of the topic and the group.
		if c := plan.Choice(name); c != plan.Today && c != plan.Consumers && c != plan.Partitions {
			names = append(names, name)
		} else if hashing := strategy.Name(&strategy.KeyHash{}); !slices.Contains(slices.Concat(names, o.Strategies), hashing) {
			names = append(names, hashing)
		}
	}
	known := SelectableNames()
	problem := func(text, fix string) error {
		return &config.Error{Name: strategyFlag + " " + strings.Join(names, ","), Problem: text, Fix: fix}
	}
	for i, name := range names {
		switch {
		case name == AllStrategies:
			return nil, problem("all cannot be combined with other names", "use --strategy "+AllStrategies)
		case !slices.Contains(known, name):
			return nil, problem("unknown strategy "+config.Quote(name), config.Suggest(name, append(known, AllStrategies)))
		case slices.Contains(names[:i], name):
			return nil, problem(name+" is listed twice", "remove one")
		}
	}
	return names, nil
}

// allNames returns the names for which [AllStrategies] stands in a scenario.
func allNames(isListed func(name string) bool) (names []string) {
	for _, kind := range strategy.Kinds() {
		if isListed(kind.Name) {
			names = append(names, kind.Name)
		} else if routesKeys(kind.Name) {
			for _, form := range formsOf(kind) {
				names = append(names, form.Name)
			}
		}
	}
	return names
}
