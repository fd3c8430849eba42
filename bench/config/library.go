package config

import (
	"fmt"
	"io"
	"io/fs"
	"strings"
)

// A Library is a folder of documents that comes with the program.
type Library struct{ Files fs.FS }

// Names lists the documents, the YAML files without their endings, in alphabetical order.
func (l Library) Names() []string {
	files, err := fs.Glob(l.Files, "*.yaml")
	if err != nil {
		panic(err) // only the pattern can be wrong
	}
	for i := range files {
		files[i] = strings.TrimSuffix(files[i], ".yaml")
	}
	return files
}

// Open returns the text of a document and its file name. An unknown name is an error
// that lists the known ones.
func (l Library) Open(name string) (content io.Reader, file string, err error) {
	file = name + ".yaml"
	content, err = l.Files.Open(file)
	if err != nil {
		return nil, "", fmt.Errorf("no embedded scenario %q: there are %s", name, strings.Join(l.Names(), ", "))
	}
	return content, file, nil
}
