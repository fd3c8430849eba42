package redis

const Tags = hashTags
