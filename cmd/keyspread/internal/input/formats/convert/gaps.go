package convert

import (
	"bytes"
	"strings"

	"github.com/xuri/excelize/v2"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

// This file handles the cells of a workbook that show a value, but store none.

// A mergedCell is a text that goes on until some row.
type mergedCell struct {
	text string
	end  int
}

// mentions reports whether the XML of any sheet has a tag. To ask the library instead, it would have to load the whole sheet.
func (w *workbook) mentions(tag string) (found bool) {
	for path, content := range w.file.Pkg.Range {
		name, _ := path.(string)
		xml, _ := content.([]byte)
		found = found || strings.Contains(name, "worksheets/") && bytes.Contains(xml, []byte(tag))
	}
	return found
}

// findMerged notes the cells that are merged with those below them, as pandas does with the time or the key of a group.
func (w *workbook) findMerged() error {
	w.mergedDown, w.merged = map[cell]int{}, map[int]mergedCell{}
	if !w.mentions("mergeCell ") {
		return nil
	}
	ranges, err := w.file.GetMergeCells(w.sheet, true)
	for _, r := range ranges {
		column, top, _ := excelize.CellNameToCoordinates(r.GetStartAxis()) // An invalid name gives no cell of the sheet.
		_, bottom, _ := excelize.CellNameToCoordinates(r.GetEndAxis())
		w.mergedDown[cell{top - 1, column - 1}] = bottom
	}
	return err
}

// mayBeAmount reports whether a merged cell of the current row is a number that does not look like the label of a group.
// A label has only other labels to its left, and the amount of its row to its right.
func (w *workbook) mayBeAmount(row []string, column int) bool {
	isNumber := func(c int) bool {
		return tabular.IsNumberOrTime(row[c]) && !w.hasTime(c) && !celltext.IsDateTime([]byte(row[c]))
	}
	hasAmount := false
	for c := range row {
		isOwn := row[c] != "" && w.row >= w.merged[c].end && w.mergedDown[cell{w.row, c}] <= w.row+1
		if isOwn && c < column {
			return isNumber(column)
		}
		hasAmount = hasAmount || isOwn && isNumber(c)
	}
	return isNumber(column) && !hasAmount
}

// fillGaps repeats merged cells in the current row. It fails for a merged amount, which could stand for each of its rows or for all,
// and for a formula whose result was not saved, as a script leaves it.
func (w *workbook) fillGaps(row []string) error {
	for column, text := range row {
		if end, starts := w.mergedDown[cell{w.row, column}]; starts {
			if end > w.row+1 && w.mayBeAmount(row, column) {
				return &remarks.Error{
					Name: w.name, Line: w.row + 1, Problem: "the number in cell " + w.cellName(column) + " is merged with the rows below",
					Fix: "unmerge it, and give each row its own value",
				}
			}
			w.merged[column] = mergedCell{text, end}
		} else if above := w.merged[column]; w.row < above.end {
			row[column] = above.text
		}
		if row[column] != "" || !w.hasFormulas {
			continue
		}
		name := w.cellName(column)
		if formula, _ := w.file.GetCellFormula(w.sheet, name); formula == "" {
			continue
		}
		if result, err := w.file.CalcCellValue(w.sheet, name); err != nil || result != "" {
			return &remarks.Error{
				Name: w.name, Line: w.row + 1, Problem: "cell " + name + " has a formula, but its result is not saved",
				Fix: "open the workbook in a spreadsheet, and save it again",
			}
		}
	}
	return nil
}

// cellName returns a name such as B2 for a cell of the current row.
func (w *workbook) cellName(column int) string {
	name, _ := excelize.CoordinatesToCellName(column+1, w.row+1) // The cell was read, and so is in range.
	return name
}
