package steps

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// limitsTenants reports whether the producers get new quotas.
func (c Change) limitsTenants() bool { return c.To.Choice.LimitsTenants() }

// liftsQuotas reports whether the producers have quotas today that the plan does without.
func (c Change) liftsQuotas() bool {
	base := c.Today.Base
	return base != nil && base.Routing != nil && base.Routing.Others != nil && !cmp.Or(c.To.Keeps, c.To.Choice).LimitsTenants()
}

func (c Change) prepareQuotas() document.Step {
	return document.Step{Text: fmt.Sprintf(`In the code that calls the producer, limit each tenant with a token bucket. `+
		`The rates are under "tenants" in %s, and any other tenant gets the rate under "otherTenants". Refuse the excess to `+
		`its sender, or let it wait in a bounded queue for that tenant alone; never drop it in silence. A queue that holds `+
		`less than a minute of traffic can refuse ordinary batches. A rate is for all producers together, so divide it among `+
		`those that serve the tenant. See "keyspread guide noisy-tenant".`, c.PlanFile)}
}

func (c Change) deployQuotas() document.Step {
	return document.Step{Text: words.Paragraph(c.deployFile(),
		"Quotas need no other partitioner, and work with any client. Set an "+
			"alert on the refused records and on the time that records wait to be sent, because the lag shows neither.")}
}

func (Change) removeQuotas() document.Step {
	return document.Step{Text: "Remove the deployed quotas from every producer, because this plan is for all traffic. To limit " +
		"the tenants again, plan new quotas for the new setup."}
}
