name: profile
workload: {duration: 2s, rate: 100/s, arrivals: poisson, profile: keys.csv, coverage: 100%}
consumers: {service: {rate: 500/s}}
