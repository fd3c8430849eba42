// Package reports turns the results of package bench into tables, sentences and charts for people.
//
// Start with [PrintTable] and [SaveChart], which each take the results of bench.Run.
//
// For more control, [Compare] returns a [document.Document], which package document writes as text, Markdown or JSON, and
// package html as a page. [Charts] has a method for each chart of a design review, and package figures draws those.
// No sentence names a flag. The keyspread command calls the same functions, and adds its flags.
package reports
