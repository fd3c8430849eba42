package scancmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

// A MergeResult has either the profile itself or, for a report, its summary.
type MergeResult struct {
	File    *profile.File
	Summary *ProfileSummary

	InputFindings []finding.Finding // for the output, beside the view
}

// Merge combines inputs into one profile. The format of out decides which field of the result is set.
func Merge(ctx context.Context, r *input.Reader, out *ui.Writer, stated formats.Settings, paths []string) (*MergeResult, error) {
	if stated.Encoding != nil && !stated.AllowsAnyBytes() {
		return nil, exit.Usagef("a profile keeps the text of its keys; give --key-encoding %s to the command that reads it", stated.Encoding)
	}
	if out.Format == document.CSV {
		return nil, exit.Usagef("--format csv would list only the top keys; use --format json")
	}
	if err := checkRedaction(out); err != nil {
		return nil, err
	}
	merged, findings, err := addUp(ctx, r, stated, paths)
	if err != nil {
		return nil, err
	}
	file, err := merged.File(profile.DefaultTopKeys)
	if err != nil {
		return nil, err
	}
	if out.Format == document.JSON {
		return &MergeResult{File: file, InputFindings: findings}, nil
	}
	summary, err := summarizeProfile(file, partition.Raw)
	if err != nil {
		return nil, err
	}
	return &MergeResult{Summary: summary, InputFindings: findings}, nil
}

// addUp reads the inputs, and returns their sum with the findings about it.
func addUp(ctx context.Context, r *input.Reader, stated formats.Settings, paths []string) (*profile.Profile, []finding.Finding, error) {
	if i := slices.Index(paths, "-"); i >= 0 && slices.Contains(paths[i+1:], "-") {
		return nil, nil, exit.Usagef("- is given twice, but standard input can be read only once")
	}
	merger := &profile.Merger{Limit: r.Options().Files.Memory.ForKeys()}
	var piles []finding.Finding // of records without a key
	for _, path := range r.Distinct(paths) {
		in, err := r.Load(ctx, path, stated, formats.Buckets)
		if err == nil || in != nil && in.Profile != nil { // The keys are saved as they are, and need not fit an encoding.
			err = in.RequireKeys()
		}
		if err != nil {
			return nil, nil, err
		}
		// A profile has no columns, so the question about its time could never be answered.
		if question, found := finding.Find(in.Findings, finding.HiddenBursts); found {
			return nil, nil, exit.Usagef("%s: %s", in.Name, words.Sentence(r.Options().Flags, question))
		}
		if len(paths) > 1 && finding.Has(in.Traffic.Findings, finding.RelativeWeights) {
			return nil, nil, exit.Usagef("%s has rates or shares, which cannot be added to another input; export counts", in.Name)
		}
		if f, found := finding.Find(in.Traffic.FindingsOn(in.Topic), finding.UnevenNullKeys); found {
			piles = append(piles, f)
		}
		if err := merger.Add(in.Profile); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	merged, findings, err := merger.Profile()
	if err != nil {
		return nil, nil, err
	}
	unplaced, _ := merged.Keys.Total()
	for _, l := range merged.Partitions {
		unplaced -= l.Records
	}
	if unplaced > 0 { // The loads of the partitions no longer reveal a pile.
		merged.Sources[0].Findings = finding.Merge(merged.Sources[0].Findings, piles)
	}
	return merged, finding.Merge(findings, traffic.KeyFindings(merged.Keys), profile.Findings(merged.Sources)), nil
}
