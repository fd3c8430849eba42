package contract

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition/deploy"
)

// refuseRemovedRules names the rules of earlier versions. To ignore one would leave its limit unchecked.
func refuseRemovedRules(d *config.Document) error {
	var errs config.Errors
	for _, rule := range []string{"deadLetterOf", "threads", "workers"} {
		if d.At(rule) != nil && !d.IgnoreUnknown {
			errs.Add(d.ErrorAt(rule, "this rule belongs to an earlier version, and nothing checks it now", "remove it"))
		}
	}
	return errs.Err()
}

// earlierPlan has the members that plan files had in earlier releases.
type earlierPlan struct {
	Salted, TwoChoices, Earlier any
	Parameters                  struct{ From int }
}

// migratePlan completes the routing and the demand that have been decoded from a plan file.
func migratePlan(text []byte, routing *deploy.Plan, d *plan.Demand) error {
	var file earlierPlan
	if err := json.Unmarshal(text, &file); err != nil {
		return err
	}
	// Load also refuses plans that are only for simulations, so its error counts only if it has to migrate.
	switch loaded, err := deploy.Load(bytes.NewReader(text)); {
	case err == nil:
		*routing = *loaded
	case file.Salted != nil || file.TwoChoices != nil || file.Earlier != nil:
		return err
	}
	if routing.Earlier != nil {
		return errors.New("only a producer can run twoChoices, the earlier form of isolated, or salted within dedicated partitions")
	}
	d.Partitions = cmp.Or(d.Partitions, file.Parameters.From)
	d.Choice = todaysChoice(d.Choice, "")
	return nil
}

// todaysChoice renames a choice. The one that only hashes keys has since been divided.
func todaysChoice(c, hashing plan.Choice) plan.Choice {
	switch c {
	case "split":
		return plan.Salted
	case "unchanged":
		return hashing
	}
	return c
}
