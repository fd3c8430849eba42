// Package reports presents the results of package bench to people: it prints the table that compares strategies for balance,
// ordering loss and churn, and it draws charts for a design review.
//
// Most programs need only [PrintTable] and [SaveChart]. Both take the results of [bench.Run]:
//
//	results, err := bench.Run(ctx, experiment)
//	if err != nil {
//		return err
//	}
//	if err := reports.PrintTable(os.Stdout, results...); err != nil {
//		return err
//	}
//	return reports.SaveChart("load.png", reports.Load, results...)
//
// The first result is the baseline with which the others are compared, so put &strategy.KeyHash{} first in the experiment's
// Strategies. A strategy of your own appears under the name that [strategy.Label] gives it. The package's example is a complete
// program.
//
// # Reading the table
//
// The table has a row for each result, and is followed by a legend. Its main columns are:
//
//   - Busiest consumer: the utilisation of the consumer with the most work, which is its load divided by its capacity. Above
//     100%, its lag grows. The sentences around the table hold it against the experiment's target, by default 80%.
//   - Imbalance: the load of the busiest partition, divided by the mean of all partitions. A perfect balance gives 1.
//   - Ordering loss: the share of the records whose key is no longer guaranteed to stay in order.
//   - Churn: the share of the records whose key goes to another partition than today. "Today" means key hashing on the topic's
//     present partition count.
//
// # Other formats and more charts
//
// [Compare] returns what PrintTable prints as a [document.Document], which [document.Encode] also writes as Markdown, and
// package reports/html as a web page. A [Comparison] lets you add what the results do not record, such as the setting that a
// parameter sweep varies.
//
// [Charts] has a method for each chart, including those that need more input than results. [ChartsOfPlan] makes the charts for
// the advice of [plan.Review]. Both return a [document.Chart], which describes a chart without drawing it. [figures.Render]
// turns that into an image.
//
// The keyspread command uses the same functions, and adds the advice that names its flags. No text from this package names a
// flag.
package reports
