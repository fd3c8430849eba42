// Package ui is the command's terminal. A [Writer] writes a document to standard output, to files and to GitHub, and turns
// its failed checks into an exit code. A [Console] writes remarks and progress bars to standard error.
//
// The packages below it hold what several features need in order to word their results.
package ui
