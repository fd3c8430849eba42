package scenario

import (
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

// selectStrategies checks, expands and applies [Options.Strategies].
func (o Options) selectStrategies(d *config.Document) error {
	names, err := o.selectedNames(d)
	if err != nil || names == nil {
		return err
	}
	var items []*config.Node
	for _, name := range names {
		listed := d.Choices("strategies", name)
		if listed == nil {
			listed = []*config.Node{defaultItem(name)}
		}
		items = append(items, listed...)
	}
	d.Select("strategies", items, strategyFlag)
	return nil
}

// defaultItem returns one of [Selectable] as a scenario would list it.
func defaultItem(name string) *config.Node {
	item := config.NewNode(name)
	for _, form := range strategy.Forms() {
		if form.Name == name {
			item = config.NewNode(SpecOf(form.Default))
		}
	}
	item.Origin = strategyFlag
	return item
}

// replaces reports whether the options select a further form of a strategy, and not the strategy as a scenario lists it.
func (o Options) replaces(name string) bool {
	return !slices.Contains(o.Strategies, name) && slices.ContainsFunc(strategy.Forms(), func(form strategy.Kind) bool {
		return strategy.Name(form.Default) == name && slices.Contains(o.Strategies, form.Name)
	})
}

// selectedNames returns [Options.Strategies] as names of [Selectable].
func (o Options) selectedNames(d *config.Document) (names []string, _ error) {
	if o.SelectsAll() {
		return allNames(d), nil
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
func allNames(d *config.Document) (names []string) {
	for _, kind := range strategy.Kinds() {
		if d.Choices("strategies", kind.Name) != nil {
			names = append(names, kind.Name)
		} else if routesKeys(kind.Name) {
			for _, form := range formsOf(kind) {
				names = append(names, form.Name)
			}
		}
	}
	return names
}
