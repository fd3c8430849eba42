package simulatecmd

import (
	"context"
	"io"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

// writeTrace writes the records of a case as CSV. An output file that ends in .gz or .zst is compressed.
func writeTrace(ctx context.Context, out *ui.Writer, c scenario.Case) error {
	name, compression := strings.ToLower(out.Path), ""
	if ext := filepath.Ext(name); ext == ".gz" || ext == ".zst" {
		name = strings.TrimSuffix(name, ext)
		compression = ext
	}
	switch filepath.Ext(name) {
	case ".tsv", ".parquet", ".ndjson", ".jsonl", ".json":
		return exit.Usagef("a trace is CSV; use -o %s", words.ShellQuote(out.Path[:len(name)-len(filepath.Ext(name))]+".csv"+compression))
	}
	var records int64
	err := out.Write(func(w io.Writer) (err error) {
		var compressor io.WriteCloser
		switch compression {
		case ".gz":
			compressor = gzip.NewWriter(w)
		case ".zst":
			compressor, _ = zstd.NewWriter(w) // Only options can fail.
		}
		if compressor != nil {
			w = compressor
		}
		records, err = c.WriteTrace(ctx, w)
		if err == nil && compressor != nil {
			err = compressor.Close()
		}
		return err
	})
	if err != nil {
		return err
	}
	if out.ToFile() {
		out.Console.Notef("wrote %s to %s", units.Plural(records, "record"), out.Path)
	}
	if c.Topic.Encoding != partition.Raw {
		out.Console.Notef("the keys are text; read them as in keyspread spread FILE --key-encoding %s", c.Topic.Encoding)
	}
	return nil
}
