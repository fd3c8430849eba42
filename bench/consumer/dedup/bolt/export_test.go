package bolt

const FormatVersion = formatVersion
