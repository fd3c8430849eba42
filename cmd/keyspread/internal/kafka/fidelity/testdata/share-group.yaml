name: share-group
question: A share group of six members reads four partitions, below its capacity.
workload: {duration: 40s, rate: 360/s, users: {count: 5000}}
topic: {partitions: [4]}
consumers: {count: 4, service: {rate: 100/s, distribution: constant}}
strategies: [share-group: {consumers: 6}]
