package redis

const Tags = hashTags

var Connected = connected
