package hot

const MaxUnits = maxUnits
