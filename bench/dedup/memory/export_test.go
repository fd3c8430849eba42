package memory

const MaxUnits = maxUnits
