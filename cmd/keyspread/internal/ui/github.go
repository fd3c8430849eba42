package ui

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyspread/keyspread/reports/document"
)

// ReportToGitHub writes annotations and appends the document to the job summary.
func (o *Writer) ReportToGitHub(d *document.Document) error {
	if !o.GitHub {
		return nil
	}
	path := os.Getenv("GITHUB_STEP_SUMMARY")
	o.Console.Done()
	if err := document.Encode(o.Console.Stderr, document.GitHub, withRepositoryPaths(d)); err != nil || path == "" {
		return err
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("append to $GITHUB_STEP_SUMMARY: %w", err)
	}
	for _, c := range d.Charts {
		c.Link = "" // A job summary cannot show local files.
	}
	if err = document.Encode(file, document.Markdown, d); err == nil {
		_, err = fmt.Fprintln(file)
	}
	return errors.Join(err, file.Close())
}

// withRepositoryPaths returns a copy of d for annotations. GitHub looks up their files from the root of the repository,
// whatever the working directory of the step is.
func withRepositoryPaths(d *document.Document) *document.Document {
	annotated := *d
	annotated.Checks = slices.Clone(d.Checks)
	for i, c := range d.Checks {
		if c.File != "" {
			annotated.Checks[i].File = repositoryPath(c.File)
		}
	}
	return &annotated
}

// repositoryPath leaves a file unchanged that is in no repository. The file need not exist.
func repositoryPath(file string) string {
	absolute, err := filepath.Abs(file)
	if err != nil {
		return file
	}
	// The repository is the outermost one within the workspace, because an inner one is a submodule. A checkout can be
	// in a directory of the workspace, and has no .git if the runner lacks git.
	workspace := os.Getenv("GITHUB_WORKSPACE")
	var root string
	for below, dir := absolute, filepath.Dir(absolute); dir != below; below, dir = dir, filepath.Dir(dir) {
		_, err := os.Stat(filepath.Join(dir, ".git"))
		if err == nil || dir == workspace && root == "" {
			root = dir
		}
		if dir == workspace || root != "" && workspace == "" {
			break
		}
	}
	relative, err := filepath.Rel(root, absolute)
	if err != nil {
		return file
	}
	return filepath.ToSlash(relative)
}
