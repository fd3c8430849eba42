// Package reports turns the results of package bench into tables and sentences for people.
//
// Start with [Compare]. The functions return a [document.Document] or its parts, which package document writes as text,
// Markdown or JSON, and package html as a page. No sentence names a flag. The keyspread command
// calls the same functions, and adds its flags.
package reports
