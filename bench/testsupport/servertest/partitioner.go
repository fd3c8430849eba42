package servertest

import (
	"archive/tar"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// PartitionerJar builds the Maven project in partition/deploy/java, and returns the path of its jar. It builds a copy
// in the user's cache, once for each version of the sources, so that several test binaries can call it at once.
func PartitionerJar(tb testing.TB) string {
	tb.Helper()
	const project = "partition/deploy/java"
	root := filepath.Join(sourceDirectory(), "..", "..", "..")
	sources := []string{"LICENSE", project + "/pom.xml", project + "/src"}

	var archive bytes.Buffer
	writer := tar.NewWriter(&archive)
	for _, source := range sources {
		err := fs.WalkDir(os.DirFS(root), source, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			content, err := os.ReadFile(filepath.Join(root, path))
			if err != nil {
				return err
			}
			// The header has no time, so that the archive changes only with the content.
			if err := writer.WriteHeader(&tar.Header{Name: path, Mode: 0o644, Size: int64(len(content))}); err != nil {
				return err
			}
			_, err = writer.Write(content)
			return err
		})
		must(tb, err)
	}
	must(tb, writer.Close())

	const maven = "mvn -B -q -U -f " + project + " package"
	dir := install(tb, "tar -xmf -; "+maven+" || "+maven, archive.String())
	return filepath.Join(dir, project, "target", "keyspread-partitioner.jar")
}

func sourceDirectory() string {
	_, file, _, _ := runtime.Caller(0)
	return filepath.Dir(file)
}
