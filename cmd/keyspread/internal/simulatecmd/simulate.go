// Package simulatecmd answers the commands simulate, plot, generate and verify. Each takes a [study.Study]. [Run] simulates it
// for [View] or [Screen], [Plotting.Run] adds the simulations that only charts need, [Generation.Run] writes its records, and
// [Verification.Run] runs it on a broker for [VerifyView].
//
// The words of a simulation are in view.go, and viewcharts.go selects the rows for its charts. Package comparison has the first
// lines and the main table, and package verify has the Kafka clients.
package simulatecmd

import (
	"context"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
)

// Run answers the command simulate.
func Run(ctx context.Context, st study.Study) (*study.Table, error) {
	defer st.Reader.RemoveCopies()
	return st.Run(ctx)
}
